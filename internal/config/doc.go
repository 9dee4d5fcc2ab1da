// Package config reads the settings of coordsvc. One table (table.go) describes them, except for those that only the
// command-line client uses (terminal.go).
//
// Each setting has a path in the YAML file, an environment variable and a flag:
//
//	kafka.dial-timeout    COORDSVC_KAFKA_DIAL_TIMEOUT    --kafka-dial-timeout
//
// From the highest precedence to the lowest, a value comes from a flag, the environment, the settings file (--config or
// COORDSVC_CONFIG), kafka.properties-file (properties.go), kafka.sasl.jaas-file (jaas.go), or the default. Load reports
// mistakes together rather than one at a time. For an invalid value, it names the setting and where the value came from.
//
// An empty environment variable counts as not set, and so does a YAML key without a value. Both arise by accident, from
// `${X:-}` in a Compose file or from a commented-out value. An empty flag (--x=) does count as a value. The
// exception is an empty access setting, which is a mistake if it would let callers in (access.go).
//
// # Terms
//
//   - A source is a kind of place that sets values, such as the environment. Of two sources, the stronger one overrides
//     the weaker one.
//   - The value in force is the value from the strongest source, which coordsvc uses.
//   - An origin is the exact place that set a value: a flag, a variable, or a line of a file.
//   - A section is a top-level group of settings, such as kafka.
//   - A named cluster is an additional Kafka cluster in the clusters section. It inherits most settings that it doesn't
//     set itself from the kafka section (clusters.go).
//   - The terminal settings, such as server and token, tell the command-line client which service or cluster to query
//     (terminal.go).
//   - A mistake is an invalid or contradictory setting. It is reported as an [Error].
//
// # Add a setting
//
//  1. Add a field to Settings in settings.go.
//  2. Add a row to the table in table.go, with a Limit for the allowed values (limit.go).
//     Write the Doc with care: it is the text of --help, the man page, the documentation,
//     the JSON schema and the Linux packages' settings file. The Doc's first sentence is the
//     flag's help, so it must say what the setting does.
//     Every setting in the kafka section is also available to named clusters (clusters.go).
//  3. If the setting needs or contradicts another one, add a rule to rules.go,
//     rules_kafka.go or security.go. The error must name both settings.
//  4. Use the value in internal/app: in newInstance for Kafka and lookups,
//     in serverConfig for the ports and their callers.
//  5. Add the default to TestDefaultSettingsMatchAFixedListOfValues. Then run make generate, which updates
//     all documents and schemas, and go test ./cmd/coordsvc -update, which updates the expected
//     help texts.
//  6. The Helm chart usually needs no change, because its "config" value accepts every setting.
//     But if the setting is a file with a secret or a certificate, let the chart mount it from a
//     Secret: add the Secret to secrets in values.yaml and to coordsvc.secretFiles in
//     templates/_settings.tpl.
//  7. Add a line to CHANGELOG.md.
package config
