package kafkawire

// A SaslHandshakeResponse (key 17, v0 and v1) accepts the mechanism, or names
// those that the listener offers.
//
//	ErrorCode   int16
//	Mechanisms  []string
//
// Response header v0.
//
// Source: SaslHandshakeResponse.json; KIP-43 (v0), KIP-152 (v1).
type SaslHandshakeResponse struct {
	ErrorCode  ErrorCode
	Mechanisms []string
}

// APIKey returns [APIKeySaslHandshake].
func (*SaslHandshakeResponse) APIKey() APIKey { return APIKeySaslHandshake }

func (m *SaslHandshakeResponse) fields(c *codec) {
	c.errorCode(&m.ErrorCode)
	c.lenientStrings("Mechanisms", &m.Mechanisms)
}

// Encode appends the body; see [Request].
func (m *SaslHandshakeResponse) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "SaslHandshakeResponse", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request]. A null list is read as
// empty, so that the error code beside it is not lost.
func (m *SaslHandshakeResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "SaslHandshakeResponse", m.APIKey(), v)
	var d SaslHandshakeResponse
	d.fields(&c)
	return decoded(m, d, c.end())
}
