package kafkaconn

import (
	"context"
	"fmt"
)

// A KerberosLogin holds the client's part of one authentication with GSSAPI (RFC 4752).
type KerberosLogin struct {
	// Principal is the client's principal, such as coordsvc/app.example@EXAMPLE.COM.
	Principal string
	// Token is the first token that the client sends. It contains the ticket for the broker, and does not ask for mutual
	// authentication.
	Token []byte
	// Answer checks the broker's token, and returns the client's final token.
	Answer func(offer []byte) ([]byte, error)
	// Refused is called if the exchange of tokens fails with [SASLFailed], so that the next login uses a new ticket.
	Refused func()
}

func needsKerberos(s *SASL) error {
	if s.Kerberos == nil {
		return fmt.Errorf("SASL mechanism %s needs Kerberos", s.Mechanism)
	}
	return nil
}

func beginGSSAPI(ctx context.Context, c *Conn) (conversation, string, error) {
	login, err := c.cfg.SASL.Kerberos(ctx, c.host())
	if err != nil {
		return nil, "", adviseOnLogin(err, "")
	}
	return &gssapi{KerberosLogin: login}, "", nil
}

type gssapi struct {
	*KerberosLogin

	sent int // the number of tokens sent so far
}

func (g *gssapi) next(challenge []byte) ([]byte, bool, error) {
	g.sent++
	switch g.sent {
	case 1:
		return g.Token, false, nil
	case 2:
		token, err := g.Answer(challenge)
		if err != nil {
			return nil, false, Advise(asPrintable(err), "")
		}
		return token, false, nil
	default:
		return nil, true, nil
	}
}

// getsNoAnswer reports whether conv has just produced the client's last GSSAPI token. Kafka before 1.0
// doesn't respond to that token.
func getsNoAnswer(conv conversation) bool {
	g, ok := conv.(*gssapi)
	return ok && g.sent == 2
}
