package auth

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// subjects lists the allowed names of client certificates. Each entry is compared with the certificate's URIs, DNS
// names and common name. An entry that is a SPIFFE id (spiffe://...) can match only a URI.
type subjects []pattern

func parseSubjects(entries []string) (subjects, error) {
	list := make(subjects, 0, len(entries))
	for _, entry := range entries {
		name, _ := strings.CutSuffix(entry, "*")
		switch {
		case name == "":
			return nil, fmt.Errorf("%q allows every certificate; if you want that, remove the setting", entry)
		case strings.Contains(name, "*"):
			return nil, fmt.Errorf("%q has a * that is not at the end", entry)
		case strings.HasPrefix(name, "spiffe://"):
			if err := checkSPIFFE(name); err != nil {
				return nil, fmt.Errorf("%q: %w", entry, err)
			}
		case strings.ContainsAny(name, "=,/"):
			return nil, fmt.Errorf("%q is neither a common name, a DNS name nor a SPIFFE id (spiffe://trust-domain/path); "+
				"for CN=orders,O=Example, write orders", entry)
		}
		list = append(list, pattern(normalName(entry)))
	}
	return list, nil
}

// checkSPIFFE validates a SPIFFE id from the list of allowed names. It requires a slash after the trust domain, because
// spiffe://prod* would also match other trust domains, such as spiffe://prod.evil.example.
func checkSPIFFE(id string) error {
	u, err := url.Parse(id)
	switch {
	case err != nil:
		return errors.New("is not a valid SPIFFE id")
	case u.Host == "" || u.Path == "":
		return errors.New("a SPIFFE id needs a trust domain and a path, for example spiffe://prod.example/orders or spiffe://prod.example/*")
	case u.RawQuery != "" || u.Fragment != "" || u.User != nil || u.Port() != "":
		return errors.New("a SPIFFE id cannot have a query, fragment, user or port")
	}
	return nil
}

// normalName converts a name to lower case, unless it is a SPIFFE id. The path of a SPIFFE id is case-sensitive, and
// its trust domain is already in lower case.
func normalName(name string) string {
	if strings.HasPrefix(name, "spiffe://") {
		return name
	}
	return strings.ToLower(name)
}

// namesOf returns the URIs, the DNS names and the common name of a certificate.
func namesOf(leaf *x509.Certificate) []string {
	names := make([]string, 0, len(leaf.URIs)+len(leaf.DNSNames)+1)
	for _, uri := range leaf.URIs {
		names = append(names, uri.String())
	}
	// Skip a DNS name or common name that contains "://", so that it can't pose as a SPIFFE id.
	for _, name := range append(slices.Clone(leaf.DNSNames), leaf.Subject.CommonName) {
		if name = normalName(name); name != "" && !strings.Contains(name, "://") && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func spiffeIDs(leaf *x509.Certificate) []string {
	var ids []string
	for _, uri := range leaf.URIs {
		if uri.Scheme == "spiffe" {
			ids = append(ids, uri.String())
		}
	}
	return ids
}

// names returns the names in a connection's verified client certificate, each with the prefix "cert:". If there is a
// list of allowed subjects, it refuses the call unless at least one name is on that list.
func (s subjects) names(state *tls.ConnectionState) ([]string, *RefusalError) {
	if state == nil || len(state.VerifiedChains) == 0 || len(state.PeerCertificates) == 0 {
		// The TLS handshake already refuses a connection without a certificate, so this is only a safeguard.
		return nil, refuse(Unauthenticated, CauseNoCredentials, "the call has no client certificate")
	}
	leaf := state.PeerCertificates[0]
	if ids := spiffeIDs(leaf); len(ids) > 1 {
		return nil, refuse(Unauthenticated, CauseMalformed, "the client certificate has %d SPIFFE ids (%s); the SPIFFE standard allows one", len(ids), listNames(ids))
	}
	names := namesOf(leaf)
	if len(s) > 0 && !slices.ContainsFunc(s, func(p pattern) bool { return slices.ContainsFunc(names, p.matches) }) {
		return nil, refuse(Denied, CauseSubjectNotAllowed,
			"none of the names in the client certificate (%s) is allowed; see the setting auth.allowed-subjects", listNames(names))
	}
	for i, name := range names {
		names[i] = "cert:" + name
	}
	return names, nil
}

// listNames formats the first few names for a message, because a certificate can have thousands of names.
func listNames(names []string) string {
	const maxNames = 5
	list := make([]string, 0, maxNames+1)
	for _, name := range names[:min(len(names), maxNames)] {
		list = append(list, clip(name))
	}
	if len(names) > maxNames {
		list = append(list, fmt.Sprintf("and %d more", len(names)-maxNames))
	}
	if len(list) == 0 {
		return "it has none"
	}
	return strings.Join(list, ", ")
}

// clip shortens and quotes text of any length, such as a name from a certificate, so that it fits in a message.
func clip(s string) string {
	const maxBytes = 64
	return fmt.Sprintf("%q", keytext.Shorten(s, maxBytes))
}
