package kafkawire

// A SaslAuthenticateResponse (API key 36, v0 to v2) carries one message of the SASL mechanism from broker to client.
//
//	ErrorCode          int16
//	ErrorMessage       nullable string
//	AuthBytes          bytes
//	SessionLifetimeMs  int64            v1 and later
//	tagged fields                       v2
//
// The response uses header v0 in versions 0 and 1, and header v1 in version 2.
//
// Source: SaslAuthenticateResponse.json; KIP-152 (v0), KIP-368 (v1).
type SaslAuthenticateResponse struct {
	ErrorCode ErrorCode
	// ErrorMessage is free text from the broker or its plugins. Decode turns null into "", and encoding never writes null.
	ErrorMessage string
	AuthBytes    []byte
	// SessionLifetimeMillis is the time after which the client must authenticate again, or 0 if the
	// session never expires. Some brokers send negative or huge values.
	SessionLifetimeMillis int64
}

// APIKey returns [APIKeySaslAuthenticate].
func (*SaslAuthenticateResponse) APIKey() APIKey { return APIKeySaslAuthenticate }

func (m *SaslAuthenticateResponse) fields(c *codec) {
	c.errorCode(&m.ErrorCode)
	c.lenientString("ErrorMessage", &m.ErrorMessage)
	c.lenientBytes("AuthBytes", &m.AuthBytes)
	if c.version >= 1 {
		c.int64("SessionLifetimeMs", &m.SessionLifetimeMillis)
	}
}

// Decode implements [Response]. It fills m from src, a body in version v. It accepts null for AuthBytes, so that the
// caller still gets the error code.
func (m *SaslAuthenticateResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "SaslAuthenticateResponse", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
