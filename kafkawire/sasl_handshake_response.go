package kafkawire

// A SaslHandshakeResponse (API key 17, v0 and v1) accepts the requested mechanism, or lists the mechanisms that the
// listener offers.
//
//	ErrorCode   int16
//	Mechanisms  []string
//
// The response always uses header v0.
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

// Decode implements [Response]. It fills m from src, a body in version v. It accepts null for Mechanisms, because
// rejecting the response would hide its error code from the caller.
func (m *SaslHandshakeResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "SaslHandshakeResponse", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
