package kafkawire

// A SaslAuthenticateResponse (key 36, v0 to v2) carries one message of the SASL
// mechanism from broker to client.
//
//	ErrorCode          int16
//	ErrorMessage       nullable string
//	AuthBytes          bytes
//	SessionLifetimeMs  int64            v1 and later
//	tagged fields                       v2
//
// Response header v0 for v0 and v1, v1 for v2.
//
// Source: SaslAuthenticateResponse.json; KIP-152 (v0), KIP-368 (v1).
type SaslAuthenticateResponse struct {
	ErrorCode ErrorCode
	// ErrorMessage is free text from the broker or its plugins. Null is read as "", and "" is written
	// as "".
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

// Encode appends the body; see [Request].
func (m *SaslAuthenticateResponse) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "SaslAuthenticateResponse", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request]. Null bytes are read as
// none, so that the error code beside them is not lost.
func (m *SaslAuthenticateResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "SaslAuthenticateResponse", m.APIKey(), v)
	var d SaslAuthenticateResponse
	d.fields(&c)
	return decoded(m, d, c.end())
}
