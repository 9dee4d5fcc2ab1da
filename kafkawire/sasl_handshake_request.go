package kafkawire

// A SaslHandshakeRequest (API key 17, v0 and v1) chooses the SASL mechanism.
//
//	Mechanism  string
//
// The request always uses header v1. After a v0 handshake, the SASL messages are sent directly, not as Kafka requests.
// After a v1 handshake, they are sent in SaslAuthenticate requests (KIP-152). A broker accepts only one successful
// ApiVersions request before the handshake.
//
// Source: SaslHandshakeRequest.json; KIP-43 (v0), KIP-152 (v1).
type SaslHandshakeRequest struct {
	Mechanism string // such as "SCRAM-SHA-256"
}

// APIKey returns [APIKeySaslHandshake].
func (*SaslHandshakeRequest) APIKey() APIKey { return APIKeySaslHandshake }

func (m *SaslHandshakeRequest) fields(c *codec) {
	c.string("Mechanism", &m.Mechanism)
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *SaslHandshakeRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "SaslHandshakeRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *SaslHandshakeRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "SaslHandshakeRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
