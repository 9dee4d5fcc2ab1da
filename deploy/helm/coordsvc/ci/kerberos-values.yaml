# Kerberos for the brokers, with a keytab.
config:
  kafka:
    brokers: [kafka-0.example.com:9092]
    sasl:
      mechanism: GSSAPI
secrets:
  kafkaKeytab:
    name: coordsvc-keytab
kerberos:
  config: |
    [libdefaults]
      default_realm = EXAMPLE.COM
networkPolicy:
  egress:
    enabled: true
