package kafkawire

// A SaslHandshakeRequest (key 17, v0 and v1) chooses the SASL mechanism.
//
//	Mechanism  string
//
// Request header v1. After v0 the mechanism's own bytes follow without Kafka
// framing; after v1 they travel in SaslAuthenticate (KIP-152). A broker takes
// exactly one successful ApiVersions before it.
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

// Encode appends the body; see [Request].
func (m *SaslHandshakeRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "SaslHandshakeRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *SaslHandshakeRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "SaslHandshakeRequest", m.APIKey(), v)
	var d SaslHandshakeRequest
	d.fields(&c)
	return decoded(m, d, c.end())
}
