// Package mskiam logs in to Amazon MSK with AWS credentials: it makes the messages of the SASL
// mechanism AWS_MSK_IAM.
//
//	signer.go       chooses the region, and signs a message
//	credentials.go  gets the AWS credentials, and explains failures
//	cache.go        keeps the credentials, and renews them before they expire
//	retries.go      stops the SDK's own retries during an outage, or after a Retry-After header
//	files.go        checks whether the AWS config files have changed or are too large
//
// Only this package imports the AWS SDK (docs/adr/0011-aws-sdk.md).
package mskiam
