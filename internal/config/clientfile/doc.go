// Package clientfile reads the settings files of Kafka's clients, and returns coordsvc's own
// settings: bootstrap.servers becomes kafka.brokers. It knows the files of the Java client, which
// Kafka's tools take as --command-config, and those of librdkafka and kcat. ReadJAAS reads the
// Kerberos login in a JAAS file.
//
// The package ignores configs that a lookup doesn't need, but an unsupported kind of login is an error. It warns about
// ignored TLS and login configs that may matter (unused.go), and about values that look like mistakes (doubts.go).
//
// A properties file can contain secrets and certificates inline, and coordsvc should pick up changes to them without a
// restart. So where a setting such as kafka.sasl.password-file would hold such a value, the function Read returns the
// file's path instead. File.Text later extracts the value from the file. Reloading doesn't work for a pipe, which can be
// read only once.
//
// # Terms
//
//   - An entry is a name and its value as the file has them. The translator turns entries into settings.
//   - A login is the SASL configuration of a client.
//   - An option is a name=value pair of the login module in sasl.jaas.config. Options become entries too.
//   - A reference is a placeholder such as ${file:PATH:KEY}, which one of Kafka's config providers resolves.
//   - A dialect says which client knows a config: the Java client, librdkafka, or both.
package clientfile
