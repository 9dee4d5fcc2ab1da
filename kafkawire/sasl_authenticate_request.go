package kafkawire

// A SaslAuthenticateRequest (API key 36, v0 to v2) carries one message of the SASL mechanism from client to broker.
//
//	AuthBytes      bytes
//	tagged fields         v2
//
// The request uses header v1 in versions 0 and 1, and header v2 in version 2. Until the connection is authenticated, a
// broker by default accepts requests of at most 512 KiB.
//
// Source: SaslAuthenticateRequest.json; KIP-152 (v0), KIP-368 (v1).
type SaslAuthenticateRequest struct {
	AuthBytes []byte
}

// APIKey returns [APIKeySaslAuthenticate].
func (*SaslAuthenticateRequest) APIKey() APIKey { return APIKeySaslAuthenticate }

func (m *SaslAuthenticateRequest) fields(c *codec) {
	c.bytes("AuthBytes", &m.AuthBytes)
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *SaslAuthenticateRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "SaslAuthenticateRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *SaslAuthenticateRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "SaslAuthenticateRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
