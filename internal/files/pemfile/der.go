package pemfile

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"

	"github.com/coordsvc/coordsvc/internal/files/keystore"
)

// isDER reports whether content is binary (DER) rather than PEM text. DER begins with the byte 0x30, but so can a PEM
// file: 0x30 is the character "0", and any text may precede the first block. So isDER also checks the length that follows.
func isDER(content []byte) bool {
	if len(content) < 2 || content[0] != 0x30 {
		return false
	}
	var sequence asn1.RawValue
	rest, err := asn1.Unmarshal(content, &sequence)
	// In DER, the second byte starts the length field. For lengths of 128 or more, this byte is above 0x80,
	// which rules out ASCII text. A smaller byte could be text. In that case, the file is DER only if all of
	// it parses as one ASN.1 sequence.
	return content[1] > 0x80 || err == nil && len(rest) == 0
}

func parseDER(content []byte) ([]block, error) {
	if _, err := readNames(content); err == nil {
		return []block{{label: labelCertificate, der: content}}, nil
	}
	if _, err := parseKey(content); err == nil {
		return []block{{label: labelKey, der: content}}, nil
	}

	if keystore.Is(content) { // of the stores, only PKCS #12 is DER
		return nil, errors.New("it is a PKCS #12 store (.p12, .pfx or .jks), not PEM; convert it: openssl pkcs12 -nodes -in FILE -out NEW")
	}

	var message struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue
	}
	if _, err := asn1.Unmarshal(content, &message); err == nil {
		return nil, errors.New("it is in PKCS #7 format (.p7b or .p7c), not PEM; convert it: openssl pkcs7 -inform DER -print_certs -in FILE -out NEW")
	}

	return nil, errors.New("it is binary (DER), but neither a certificate nor an unencrypted private key; convert it to PEM")
}

// names holds the DER-encoded issuer and subject of a certificate. readNames can read them even if package x509 rejects
// the certificate.
type names struct{ issuer, subject []byte }

func readNames(der []byte) (names, error) {
	var certificate struct {
		Signed struct {
			Version   int `asn1:"optional,explicit,tag:0"`
			Serial    *big.Int
			Algorithm asn1.RawValue
			Issuer    asn1.RawValue
			Validity  asn1.RawValue
			Subject   asn1.RawValue
			Key       asn1.RawValue
		}
	}
	if _, err := asn1.Unmarshal(der, &certificate); err != nil {
		return names{}, err
	}
	return names{certificate.Signed.Issuer.FullBytes, certificate.Signed.Subject.FullBytes}, nil
}

// String returns the subject in readable form, such as "CN=kafka,O=Example".
func (n names) String() string {
	var subject pkix.RDNSequence
	if _, err := asn1.Unmarshal(n.subject, &subject); err != nil {
		return "unreadable subject"
	}
	return subject.String()
}
