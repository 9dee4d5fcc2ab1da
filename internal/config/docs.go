package config

import (
	"fmt"
	"strings"
)

// Markdown returns the text of docs/configuration.md.
func Markdown() string {
	var b strings.Builder
	b.WriteString(docsHead)
	for _, section := range Sections {
		fmt.Fprintf(&b, "\n## %s (`%s`)\n\n| setting | meaning | value | default |\n|---|---|---|---|\n", section.Title, section.Name)
		for s := range All() {
			if s.Section() == section.Name {
				s.writeMarkdown(&b)
			}
		}
	}
	b.WriteString(docsExample)
	return b.String()
}

func (s *Setting) writeMarkdown(b *strings.Builder) {
	meaning := s.Doc
	if s.Example != "" {
		meaning += fmt.Sprintf(" Example: `%s`.", s.Example)
	}
	if old := s.old(); old != nil {
		meaning += fmt.Sprintf(" The old name `%s` still works, with a warning, but not together with the new one.", old.Path)
	}
	if s.Secret {
		meaning += " coordsvc never prints it."
	}
	value := "none"
	if s.Required {
		value = "none, you must set it"
	}
	if s.Default != "" {
		value = "`" + s.Default + "`"
	}
	cells := strings.NewReplacer("|", `\|`, "\n", " ")
	fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", s.Path, cells.Replace(meaning), cells.Replace(s.typeAndLimit()), cells.Replace(value))
}

func (s *Setting) typeAndLimit() string {
	if limit := s.Limit.String(); limit != "" {
		return s.Type() + ", " + limit
	}
	return s.Type()
}

const docsHead = `<!-- Made from the table in internal/config. To change it: make generate -->

# Settings

You can set each setting in a YAML file, in the environment or as a flag. The three names
differ only in their spelling:

| place | example |
|---|---|
| file | ` + "`kafka:` and below it, indented, `dial-timeout: 5s`" + ` |
| environment | ` + "`COORDSVC_KAFKA_DIAL_TIMEOUT=5s`" + ` |
| flag | ` + "`--kafka-dial-timeout=5s`" + ` |

A flag overrides the environment, the environment overrides the file, and the file
overrides the default. Name the file with ` + "`--config`" + ` or ` + "`COORDSVC_CONFIG`" + `. Without a name,
the commands that connect to Kafka without the service, such as ` + "`coordsvc lookup`" + `, read
` + "`$XDG_CONFIG_HOME/coordsvc/config.yaml`" + ` (usually in ` + "`~/.config`" + `), if it exists. Relative
paths in this file begin at its folder.
` + "`coordsvc config`" + ` prints the settings in force and the origin of each one.

- Durations have a unit: ` + "`500ms`, `5s`, `3m`, `1h30m`" + `.
- Sizes have a unit, too: ` + "`512KiB`, `8MiB`, `1GiB`" + `. A number alone is in bytes.
- Separate the entries of a list with commas or lines. In the file, a list can also be a
  YAML list. You can repeat the flag of a list.
- coordsvc accepts other spellings if they have only one meaning, such as ` + "`INFO`, `yes`" + `,
  ` + "`scram-sha-512`, `30 sec`, `10%`" + ` or a trailing comma. ` + "`coordsvc config`" + ` shows how it
  reads them.
- An empty environment variable and a key without a value count as not set. An empty
  flag is a value.
- A boolean flag without a value means true. For false, write ` + "`--kafka-discover-brokers=false`" + `.
- coordsvc refuses unknown names, keys that are set twice and invalid values. Before it
  opens a port, it reports all errors together, each with the setting and its origin. It
  also checks values that another one overrides.
- coordsvc does not replace variables. It warns if a value looks like a mistake, such as
  ` + "`${PASSWORD}`" + `, a password in quotes, or a path that has lost its backslashes.
- The settings file and the policy may have 64 KiB, a file of AWS 4 MiB, and any other file
  1 MiB. A directory of CAs may have 8 MiB, and so may the files that one client file refers to.
- coordsvc ignores the variables that Kubernetes sets for a Service named coordsvc, such
  as ` + "`COORDSVC_SERVICE_HOST` and `COORDSVC_PORT=tcp://…`" + `.
- The file may contain only plain keys and values, without anchors, merges or tags. Your
  editor can check it with the JSON schema [coordsvc.schema.json](coordsvc.schema.json).
`

const docsExample = `
## Use the settings file of a Kafka client

If you have a file for ` + "`kafka-consumer-groups.sh --command-config`" + `, for librdkafka or for kcat, coordsvc can read it:

` + "```sh" + `
coordsvc lookup --bootstrap-server kafka-1.example:9092 --command-config client.properties orders
` + "```" + `

For the service, set ` + "`kafka.properties-file`" + `. coordsvc takes the brokers, TLS, the login and the client id from the file.
It refuses a login that it does not support, such as Kerberos. It warns about each other setting of TLS or of the login that
it does not obey, such as ` + "`ssl.cipher.suites`" + `, and ignores the rest.
` + "`coordsvc config`" + ` shows each value under coordsvc's own name, with its line in the file.

- Every other source overrides the file. A user name and its password always come from the same source, and so do a
  certificate and its key.
- coordsvc uses a changed password, store or certificate without a restart. Any other change needs one.
- The certificates can be in a store of Java (JKS or PKCS #12), in a PEM file or in the file itself. If a store has several
  keys, coordsvc uses the first one whose CA the broker accepts.
- The options of Strimzi's OAuth library and of Amazon's IAM library work. With Amazon's handler for OAUTHBEARER, coordsvc
  logs in by AWS_MSK_IAM, which the same port accepts.
- If ` + "`ssl.crl.location`" + ` or the location of a token cannot be used at the start, coordsvc warns and goes on without it.
- Relative paths in the file start at the working directory, as with Kafka's tools.

## Example file

` + "```yaml" + `
kafka:
  brokers:
    - kafka-1.example:9092
    - kafka-2.example:9092
lookup:
  max-timeout: 10s
log:
  format: json
` + "```" + `

## Several Kafka clusters

One instance can serve several clusters. Each has a name and the settings of the section ` + "`kafka`" + `:

` + "```yaml" + `
kafka: # for all clusters
  tls: {enabled: true, ca-file: /etc/coordsvc/ca.pem}
clusters:
  prod-eu:
    brokers: [eu-1.example:9093, eu-2.example:9093]
    sasl: {mechanism: SCRAM-SHA-512, username: coordsvc, password-file: /run/secrets/eu}
  prod-us:
    brokers: us-1.example:9093
    sasl: {mechanism: SCRAM-SHA-512, username: coordsvc, password-file: /run/secrets/us}
  staging:
    properties-file: /etc/coordsvc/staging.properties
` + "```" + `

Callers name the cluster in any letter case: ` + "`GET /v1/coordinators/GROUP/orders?cluster=prod-eu`" + `, the field ` + "`cluster`" + ` over
gRPC, and ` + "`coordsvc lookup --cluster prod-eu orders`" + ` at a terminal. ` + "`coordsvc clusters`, `GET /v1/clusters` and `ListClusters`" + `
list the clusters, and say whether coordsvc reaches them.

- A cluster takes the settings from ` + "`kafka`" + ` that it does not set itself, except ` + "`kafka.brokers`" + `. Environment variables
  set the section ` + "`kafka`" + `, and a flag overrides the setting of every cluster.
- A cluster with its own ` + "`properties-file`" + ` takes no TLS and no login from ` + "`kafka`" + `. To connect another cluster without
  them, begin its brokers with the protocol: ` + "`PLAINTEXT://dev.example:9092`" + `.
- ` + "`kafka.brokers`" + ` defines one more cluster, without a name. Calls that name no cluster go to it, or to the only cluster.
- Each cluster has its own connections, queues and ` + "`limits.max-waiting-keys`" + `. A slow cluster gets only a
  [share](operations.md) of the other limits, so that calls to the others always have room.

## Reach brokers through a tunnel

Brokers tell clients to connect to the addresses in their ` + "`advertised.listeners`" + `. If these do not work from where coordsvc runs,
give each broker a tunnel, or use one proxy for all:

` + "```sh" + `
kubectl port-forward kafka-0 19092:9092 &
coordsvc brokers --kafka-brokers kafka-0.kafka:9092 --kafka-address-map kafka-0.kafka:9092=127.0.0.1:19092

ssh -N -D 1080 bastion.example &
coordsvc brokers --kafka-brokers kafka-1.example:9092 --kafka-proxy 127.0.0.1:1080
` + "```" + `

` + "`coordsvc brokers`" + ` names an advertised address that does not work or leads to another broker, and prints the flag. To learn which
broker responds at an address, coordsvc needs DESCRIBE_CONFIGS on the cluster. The proxy is only for brokers, not for a token endpoint.

## Amazon MSK with IAM

` + "```yaml" + `
kafka:
  brokers: SASL_SSL://b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com:9098
  sasl: {mechanism: AWS_MSK_IAM}
` + "```" + `

coordsvc finds the AWS credentials as the AWS CLI does: keys in the environment, a profile, or
the IAM role of the Pod, the container or the machine. Their policy must allow
` + "`kafka-cluster:Connect`" + ` on the cluster, and ` + "`kafka-cluster:DescribeGroup`" + ` and
` + "`kafka-cluster:DescribeTransactionalId`" + ` on what callers look up.
`
