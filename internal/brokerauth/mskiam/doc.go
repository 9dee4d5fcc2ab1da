// Package mskiam logs in to Amazon MSK with AWS credentials: it makes the messages of the SASL
// mechanism AWS_MSK_IAM.
//
//	signer.go       a message: which region, and the signature
//	credentials.go  where the credentials come from
//	files.go        the files that the SDK reads
//
// Only this package imports the AWS SDK (docs/adr/0011-aws-sdk.md).
package mskiam
