package kafkatest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// These are the made-up AWS keys that package testenv puts in the environment. A [Stub] accepts them for AWS_MSK_IAM if
// they are in [SASL.Users].
const (
	AWSAccessKeyID     = testenv.AWSAccessKeyID
	AWSSecretAccessKey = testenv.AWSSecretAccessKey
)

// awsParameters are the signed query parameters, in the order in which they are signed.
var awsParameters = []string{"Action", "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-Security-Token", "X-Amz-SignedHeaders"}

// verifyAWS checks an AWS_MSK_IAM message as Amazon MSK does, by computing the signature from the secret key. It
// returns the access key id and the region.
func verifyAWS(message, host string, secretOf func(accessKeyID string) string) (accessKeyID, region string, err error) {
	var fields map[string]string
	if err := json.Unmarshal([]byte(message), &fields); err != nil {
		return "", "", err
	}
	const layout = "20060102T150405Z"
	signedAt, err := time.Parse(layout, fields["x-amz-date"])
	credential := strings.Split(fields["x-amz-credential"], "/") // key, day, region, service, aws4_request
	switch {
	case err != nil || time.Since(signedAt).Abs() > 15*time.Minute:
		return "", "", fmt.Errorf("signed at %q", fields["x-amz-date"])
	case len(credential) != 5 || credential[1] != signedAt.Format("20060102") || credential[3] != "kafka-cluster" || credential[4] != "aws4_request":
		return "", "", fmt.Errorf("signed for %q", credential)
	case fields["version"] != "2020_10_22" || fields["action"] != "kafka-cluster:Connect" || fields["user-agent"] == "":
		return "", "", errors.New("not a login")
	case fields["host"] != host:
		return "", "", fmt.Errorf("signed for the host %q", fields["host"])
	}
	var query []string
	for _, name := range awsParameters {
		if value, ok := fields[strings.ToLower(name)]; ok {
			query = append(query, name+"="+strings.ReplaceAll(url.QueryEscape(value), "+", "%20"))
		}
	}
	hash := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return hex.EncodeToString(sum[:])
	}
	request := "GET\n/\n" + strings.Join(query, "&") + "\nhost:" + host + "\n\nhost\n" + hash("")
	key := []byte("AWS4" + secretOf(credential[0]))
	scope := credential[1:]
	toSign := strings.Join([]string{"AWS4-HMAC-SHA256", fields["x-amz-date"], strings.Join(scope, "/"), hash(request)}, "\n")
	for _, part := range append(scope, toSign) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	if secretOf(credential[0]) == "" || hex.EncodeToString(key) != fields["x-amz-signature"] {
		return "", "", errors.New("wrong signature")
	}
	return credential[0], credential[2], nil
}
