package clientfile

// A dialect says which Kafka clients accept a config name: the Java client, librdkafka, or both.
type dialect int

const (
	forBoth dialect = iota + 1
	forJava
	forLibrdkafka
)

// keys lists well-known Kafka client configs, and which client accepts each. A file must contain at least one of these
// configs to count as a client file. The configs also reveal whether the file was written for Java or for librdkafka.
var keys = map[string]dialect{
	"bootstrap.servers":    forBoth,
	"metadata.broker.list": forLibrdkafka,
	"client.id":            forBoth,
	"security.protocol":    forBoth,

	"sasl.mechanism":                     forBoth,
	"sasl.mechanisms":                    forLibrdkafka,
	"sasl.jaas.config":                   forJava,
	"sasl.username":                      forLibrdkafka,
	"sasl.password":                      forLibrdkafka,
	"sasl.client.callback.handler.class": forJava,
	"sasl.login.callback.handler.class":  forJava,
	"sasl.login.class":                   forJava,

	"sasl.oauthbearer.token.endpoint.url":               forBoth,
	"sasl.oauthbearer.client.credentials.client.id":     forBoth,
	"sasl.oauthbearer.client.credentials.client.secret": forBoth,
	"sasl.oauthbearer.scope":                            forBoth,
	"sasl.oauthbearer.client.id":                        forLibrdkafka,
	"sasl.oauthbearer.client.secret":                    forLibrdkafka,
	"sasl.oauthbearer.extensions":                       forLibrdkafka,
	"sasl.oauthbearer.assertion.file":                   forBoth,
	"sasl.oauthbearer.assertion.private.key.file":       forBoth,
	"https.ca.pem":                                      forLibrdkafka,
	"https.ca.location":                                 forLibrdkafka,

	"ssl.endpoint.identification.algorithm": forBoth,
	"enable.ssl.certificate.verification":   forLibrdkafka,
	"ssl.engine.factory.class":              forJava,
	"ssl.truststore.certificates":           forJava,
	"ssl.truststore.location":               forJava,
	"ssl.truststore.password":               forJava,
	"ssl.ca.pem":                            forLibrdkafka,
	"ssl.ca.location":                       forLibrdkafka,
	"ssl.keystore.location":                 forBoth,
	"ssl.keystore.password":                 forBoth,
	"ssl.keystore.certificate.chain":        forJava,
	"ssl.keystore.key":                      forJava,
	"ssl.certificate.pem":                   forLibrdkafka,
	"ssl.certificate.location":              forLibrdkafka,
	"ssl.key.pem":                           forLibrdkafka,
	"ssl.key.location":                      forLibrdkafka,
	"ssl.crl.location":                      forLibrdkafka,
	"ssl.key.password":                      forBoth,
}
