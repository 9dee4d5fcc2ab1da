// Package clientfile reads the settings files of Kafka's clients, and returns coordsvc's own
// settings: bootstrap.servers becomes kafka.brokers. It knows the files of the Java client, which
// Kafka's tools take as --command-config, and those of librdkafka and kcat. ReadJAAS reads the
// Kerberos login in a JAAS file.
//
// It ignores settings that a lookup does not need. A login that coordsvc does not support is an
// error. Any other setting of TLS or of the login that the translation does not use gets a
// warning (unused.go), and so does a value that looks like a mistake (doubts.go).
//
// Secrets and certificates in the file stay there. For a password, Read returns the setting
// kafka.sasl.password-file with the path of the file itself. Whoever opens that path gets the
// password from File.Text, so a changed password needs no restart.
package clientfile
