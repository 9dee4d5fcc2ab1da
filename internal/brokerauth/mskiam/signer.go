package mskiam

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/coordsvc/coordsvc/internal/config"
)

// A Signer creates the signed messages that authenticate connections to MSK brokers. It is safe for concurrent use.
type Signer struct {
	region      string // if empty, the region comes from the broker's host name, or else from the AWS configuration
	credentials *source
}

// RoleSecrets returns the secret key and the session token that go with kafka.sasl.aws.role-access-key-id. The session
// token may be empty.
type RoleSecrets func() (secretKey, sessionToken string)

// New returns a Signer. It reads the AWS config files, but doesn't request credentials yet. The secrets are needed only if
// settings.RoleAccessKeyID is set.
func New(settings config.KafkaAWS, secrets RoleSecrets, logger *slog.Logger) (*Signer, error) {
	s := &Signer{region: settings.Region, credentials: &source{settings: settings, secrets: secrets, logger: logger}}
	if _, err := s.credentials.config(context.Background(), settings.Region); err != nil {
		return nil, err
	}
	return s, nil
}

// Message returns the message that authenticates a connection to a broker. If AWS must issue new
// credentials first, Message waits for them until ctx ends. Errors contain no secret.
func (s *Signer) Message(ctx context.Context, host string) (string, error) {
	region := cmp.Or(s.region, regionOf(host))
	cfg, err := s.credentials.config(ctx, region)
	if err != nil {
		return "", err
	}
	if region = cmp.Or(region, cfg.Region); region == "" {
		return "", errors.New("the broker's host name contains no AWS region; set kafka.sasl.aws.region or AWS_REGION")
	}
	credentials, err := cfg.Credentials.Retrieve(ctx)
	if err != nil {
		return "", err
	}
	return sign(ctx, credentials, host, region)
}

// awsHost matches an AWS host name, such as b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com, and captures the region.
// It takes the region from the end of the name, because a cluster's name, such as my-app-1, can look like a region too.
var awsHost = regexp.MustCompile(`(?i)\.([a-z]+(?:-[a-z]+)+-[0-9]+)(?:\.vpce)?\.(?:amazonaws\.(?:com|com\.cn|eu)|api\.aws|api\.amazonwebservices\.(?:com\.cn|eu))\.?$`)

// regionOf returns the region in the host name of a broker, or "".
func regionOf(host string) string {
	if match := awsHost.FindStringSubmatch(host); match != nil {
		return strings.ToLower(match[1])
	}
	return ""
}

const (
	messageVersion = "2020_10_22"
	service        = "kafka-cluster"
	userAgent      = "coordsvc"
	validSeconds   = "900"
	// emptyPayload is the SHA-256 hash of no bytes.
	emptyPayload = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
)

// sign builds the AWS_MSK_IAM message, which is a JSON object with the query parameters of a presigned URL. The
// parameter names are in lower case.
func sign(ctx context.Context, credentials aws.Credentials, host, region string) (string, error) {
	query := url.Values{"Action": {service + ":Connect"}, "X-Amz-Expires": {validSeconds}}
	request := &http.Request{
		Method: http.MethodGet, Header: http.Header{},
		URL: &url.URL{Scheme: "https", Host: host, Path: "/", RawQuery: query.Encode()},
	}
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, credentials, request, emptyPayload, service, region, time.Now())
	if err != nil {
		return "", fmt.Errorf("cannot sign the login for the broker: %w", err)
	}
	_, rawQuery, _ := strings.Cut(signed, "?")
	if query, err = url.ParseQuery(rawQuery); err != nil {
		return "", fmt.Errorf("cannot sign the login for the broker: %w", err)
	}
	message := map[string]string{"version": messageVersion, "host": host, "user-agent": userAgent}
	for name := range query {
		message[strings.ToLower(name)] = query.Get(name)
	}
	text, err := json.Marshal(message)
	return string(text), err
}
