// Package mskiam logs in to Amazon MSK with AWS credentials: it makes the messages of the SASL
// mechanism AWS_MSK_IAM.
//
//	signer.go       chooses the region, and signs a message
//	credentials.go  gets the AWS credentials, and explains failures
//	files.go        checks the SDK's files for changes and for their size
//
// Only this package imports the AWS SDK (docs/adr/0011-aws-sdk.md).
package mskiam
