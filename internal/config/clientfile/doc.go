// Package clientfile reads the settings files of Kafka's clients, and returns coordsvc's own
// settings: bootstrap.servers becomes kafka.brokers. It knows the files of the Java client, which
// Kafka's tools take as --command-config, and those of librdkafka and kcat. ReadJAAS reads the
// Kerberos login in a JAAS file.
//
// The package ignores configs that a lookup doesn't need, but an unsupported kind of login is an error. It warns about
// ignored TLS and login configs that may matter (unused.go), and about values that look like mistakes (doubts.go).
//
// Suppose that client.properties contains a password. The function Read then sets kafka.sasl.password-file to the path of
// client.properties itself. File.Text later extracts the password from that file. This lets coordsvc pick up a changed
// password without a restart. Other inline secrets and certificates work the same way. If the client file is a pipe, it
// can be read only once, so its secrets can't be reloaded.
//
// # Terms
//
//   - An entry is a name and its value as the file has them. The translator turns entries into settings.
//   - A login is the SASL configuration of a client.
//   - An option is a name=value pair of the login module in sasl.jaas.config. Options become entries too.
//   - A reference is a placeholder such as ${file:PATH:KEY}, which one of Kafka's config providers resolves.
//   - A dialect says which Kafka clients accept a config name: the Java client, librdkafka, or both.
package clientfile
