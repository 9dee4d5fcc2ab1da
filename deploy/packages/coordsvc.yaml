# Settings of the service coordsvc. You only have to set kafka.brokers. The commented values
# are the defaults, or examples if a setting has no default.
#
# Without authentication, only this machine can call the API. To admit other machines, set up
# the section auth, or set the address in the sections grpc and http to 0.0.0.0:PORT.
#
# Every user of this machine can read this file. Put passwords and private keys into files of
# their own (see LoadCredential= in coordsvc.service), and name those files here.
#
# Check the file:  coordsvc config --config /etc/coordsvc/coordsvc.yaml
# Apply it:        systemctl restart coordsvc

# Kafka cluster.
kafka:
  # Bootstrap brokers to connect to, as host:port. Two or three are enough. Put an IPv6 address in
  # brackets. A prefix such as SASL_SSL:// turns on kafka.tls.enabled. You must set it.
  #brokers: "kafka-1.example:9092,kafka-2.example:9092"

  # Properties file of a Kafka client, as you pass it to Kafka's tools with --command-config. Flags,
  # environment variables and the settings file override it.
  #properties-file: "client.properties"

  # Client id to send with every request. Brokers apply quotas to it.
  #client-id: "coordsvc"

  # Discover all brokers of the cluster and spread lookups over them. If false, coordsvc uses only
  # kafka.brokers.
  #discover-brokers: true

  # Addresses to dial instead of the brokers' own, as host:port=host:port. Results and TLS checks
  # still use the broker's own name.
  #address-map: "kafka-0.kafka:9092=127.0.0.1:19092"

  # SOCKS5 proxy for connections to brokers, such as the one that ssh -D opens. The URL may include
  # a user name and a password. The proxy resolves the brokers' host names.
  #proxy: "socks5://127.0.0.1:1080"

  # Maximum size of one broker's list of groups or transactional ids. 64MiB is enough for 500,000
  # groups with names of 90 bytes. limits.max-calls-memory must be at least three times the size of
  # the list.
  #max-list-bytes: 64MiB

  # Timeout for each step of opening a connection: the TCP dial, the TLS handshake, and each
  # ApiVersions or SASL request. DNS gets up to a minute more, except for AWS endpoints. Raise it if
  # a SOCKS proxy resolves names slowly.
  #dial-timeout: 5s

  # How long to wait for a response before closing the connection.
  #request-timeout: 10s

  # Version of the first ApiVersions request on a connection. Lower it only if a proxy or broker
  # closes the connection on this version. Below 3, coordsvc can't notice a broker that has stopped
  # applying metadata.
  #max-api-versions: 3

  tls:
    # Use TLS for connections to brokers. Without TLS, PLAIN, OAUTHBEARER and AWS_MSK_IAM log in at
    # another machine only if you set this to false yourself, or use the protocol SASL_PLAINTEXT.
    #enabled: false

    # CA certificates to verify the brokers with, in PEM format. By default, coordsvc trusts the
    # system's CAs.
    #ca-file: "/etc/coordsvc/kafka-ca.pem"

    # Client certificate for brokers that require one, with its chain, in PEM format.
    #cert-file: "/etc/coordsvc/kafka-client.pem"

    # Private key of kafka.tls.cert-file, in PEM format and not encrypted.
    #key-file: "/etc/coordsvc/kafka-client-key.pem"

    # Certificate revocation lists (CRLs) to check the brokers' certificates against. Each broker's
    # certificate must be covered by a complete, current CRL, as with openssl verify -crl_check.
    #crl-file: "/etc/coordsvc/kafka-crl.pem"

    # The only TLS version to use with brokers. By default, coordsvc allows both TLS 1.2 and TLS
    # 1.3.
    #version: "TLSv1.3"

    # Host name that every broker certificate must contain. The default is the host of the broker's
    # address. The name is also sent to every broker as SNI, so don't set it if an Ingress or a
    # proxy routes by SNI.
    #server-name: "kafka.example"

    # Accept broker certificates that don't match the broker's host name. Anyone who has a
    # certificate from a trusted CA can then pose as a broker.
    #skip-host-name-check: false

    # Accept any broker certificate. An attacker on the network can then read and change all
    # traffic, so use it only for tests.
    #insecure-skip-verify: false

  sasl:
    # SASL mechanism for connections to brokers. If it is not set, coordsvc does not use SASL. PLAIN
    # and OAUTHBEARER send the secret itself, so use them with TLS.
    #mechanism: "SCRAM-SHA-512"

    # User name for PLAIN and SCRAM.
    #username: "coordsvc"

    # Password for PLAIN and SCRAM. Other users of the machine can see flags, so prefer
    # kafka.sasl.password-file.
    #password: "change-me"

    # File with the password for PLAIN and SCRAM. coordsvc ignores a trailing newline.
    #password-file: "/run/secrets/kafka-password"

    # File with the token for OAUTHBEARER. Replace the token before it expires.
    #token-file: "/run/secrets/kafka-token"

    oauth:
      # URL of the endpoint that issues tokens for OAUTHBEARER, as an alternative to
      # kafka.sasl.token-file. Without a user or a refresh token, coordsvc uses the client
      # credentials grant.
      #token-endpoint-url: "https://login.example/oauth2/token"

      # Client id for the token endpoint.
      #client-id: "coordsvc"

      # Client secret for the token endpoint. Other users of the machine can see flags, so prefer
      # kafka.sasl.oauth.client-secret-file.
      #client-secret: "change-me"

      # File with the client secret.
      #client-secret-file: "/run/secrets/oauth-client-secret"

      # File with a JWT that identifies the client in place of a client secret (RFC 7523).
      #client-assertion-file: "/run/secrets/oauth-assertion"

      # User to log in as at the token endpoint, with the password grant. A client secret is then
      # optional.
      #username: "operator"

      # File with the password of kafka.sasl.oauth.username.
      #password-file: "/run/secrets/oauth-password"

      # File with a refresh token to log in with at the token endpoint. A client secret is then
      # optional. coordsvc keeps new refresh tokens only in memory. If refresh tokens are
      # single-use, each process needs its own token, and a new one after every restart.
      #refresh-token-file: "/run/secrets/oauth-refresh-token"

      # Scopes to request from the token endpoint, separated by spaces.
      #scope: "kafka.read"

      # Audience to request from the token endpoint, as Auth0 requires.
      #audience: "kafka"

      # PEM file with the CAs that sign the certificate of the token endpoint. By default, coordsvc
      # trusts the system's CAs.
      #ca-file: "/etc/coordsvc/login-ca.pem"

      # SASL extensions to send with the token (KIP-342), as name=value. Confluent Cloud requires
      # logicalCluster and identityPoolId.
      #extensions: "logicalCluster=lkc-abc123,identityPoolId=pool-1"

    # JAAS file of a Java client, with Krb5LoginModule in its KafkaClient section. It implies
    # GSSAPI. All other settings override this file, and it is ignored if kafka.properties-file has
    # sasl.jaas.config.
    #jaas-file: "/etc/kafka/jaas.conf"

    kerberos:
      # First part of the brokers' Kerberos principal, SERVICE/HOST.
      #service-name: "kafka"

      # Second part of the brokers' Kerberos principal, if all brokers share one. The default is the
      # host of each broker.
      #domain-name: "hadoop.example.com"

      # Kerberos principal of coordsvc. If it has no realm, coordsvc adds default_realm from
      # krb5.conf. The default is the principal of the ticket cache, or the only one in the keytab.
      #principal: "coordsvc@EXAMPLE.COM"

      # Keytab for GSSAPI.
      #keytab-file: "/run/secrets/coordsvc.keytab"

      # Use the default keytab if keytab-file is not set, as Java does with useKeyTab=true. coordsvc
      # looks for default_keytab_name in krb5.conf, then krb5.keytab in the home directory, then
      # /etc/krb5.keytab.
      #use-default-keytab: false

      # Ticket cache file for GSSAPI, as written by kinit -c. coordsvc does not renew its tickets.
      # Without a keytab, the default is KRB5CCNAME, then default_ccache_name, then /tmp/krb5cc_UID.
      #ticket-cache-file: "/tmp/krb5cc_1000"

      # Try the default ticket cache before the keytab, as Java does with useTicketCache=true.
      #use-ticket-cache: false

      # The krb5.conf with the realms and their KDCs. The default is KRB5_CONFIG, then
      # /etc/krb5.conf.
      #config-file: "/etc/coordsvc/krb5.conf"

    aws:
      # AWS region of the brokers, for AWS_MSK_IAM. The default is the region in the broker's host
      # name, then AWS_REGION, then the region of the AWS profile.
      #region: "eu-west-1"

      # AWS profile with the credentials for AWS_MSK_IAM, from the AWS CLI's config files. It takes
      # precedence over keys in the environment.
      #profile: "kafka"

      # IAM role to assume for AWS_MSK_IAM, for example if the cluster belongs to another account.
      #role-arn: "arn:aws:iam::123456789012:role/kafka-reader"

      # Session name of the IAM role that coordsvc assumes. The default is coordsvc. If the role
      # comes from an AWS profile or from AWS_ROLE_ARN, a session name there takes precedence.
      #role-session-name: "coordsvc-prod"

      # External id for kafka.sasl.aws.role-arn, if the trust policy of the role requires one.
      #role-external-id: "example-1"

      # Access key to assume kafka.sasl.aws.role-arn with, in place of the credentials that coordsvc
      # finds itself.
      #role-access-key-id: "AKIDEXAMPLE"

      # File with the secret of kafka.sasl.aws.role-access-key-id.
      #role-secret-access-key-file: "/run/secrets/aws-secret-key"

      # File with the session token, if kafka.sasl.aws.role-access-key-id is a temporary key.
      #role-session-token-file: "/run/secrets/aws-session-token"

      # AWS region in which coordsvc assumes kafka.sasl.aws.role-arn. The default is the region from
      # the environment or the profile, and otherwise the brokers' region.
      #sts-region: "eu-west-1"

# Connections to brokers.
pool:
  # Maximum number of connections to one broker. A broker processes one request at a time per
  # connection. With brokers older than Kafka 3.0, raising this to as many as 16 speeds up large
  # calls.
  #max-connections-per-broker: 4

  # Close a connection that has been idle for this long. Keep it below the brokers'
  # connections.max.idle.ms and the idle timeout of any firewall in between.
  #max-idle-time: 3m

  # Replace a connection once it has been open for this long.
  #max-lifetime: 1h

  # How long a batch of keys waits for a free connection. coordsvc then retries the keys.
  #acquire-timeout: 2s

  # Maximum number of batches that may wait for a connection, across all brokers.
  #max-waiters: 1024

# Lookups.
lookup:
  # Maximum number of keys in one call.
  #max-keys: 10000

  # Maximum number of keys in one request to Kafka 3.0 or later. coordsvc splits a large call, so
  # that small calls don't have to wait until it has finished.
  #chunk-keys: 500

  # Maximum number of requests in flight on one connection to a broker older than Kafka 3.0.
  #pipeline-window: 32

  # Timeout of a call that has neither a timeout nor a gRPC deadline. A call with only a deadline
  # waits until shortly before it, up to lookup.max-timeout.
  #default-timeout: 5s

  # Maximum timeout of a call. If a call asks for more, coordsvc uses this value.
  #max-timeout: 30s

  # Keep lookups from making Kafka create an internal topic, unless it was deleted after coordsvc
  # had seen it. If the topic does not exist yet, the lookup fails with INTERNAL_TOPIC_MISSING.
  #read-only: false

# gRPC port.
grpc:
  # Address of the gRPC port, as host:port. Without a host, it means localhost, or all addresses
  # with authentication or in the container image. The host 0.0.0.0 lets other machines connect even
  # without authentication. Port 0 selects a free port.
  #address: ":9090"

  # Serve gRPC reflection, which lets tools such as grpcurl discover the API.
  #reflection: true

# REST port.
http:
  # Address of the REST port, as host:port. Without a host, it means localhost, or all addresses
  # with authentication or in the container image. The host 0.0.0.0 lets other machines connect even
  # without authentication.
  #address: ":8080"

  # Serve the console for operators (/console) on the REST port.
  #console: true

  # Serve the API description (/openapi3.json and /openapi.json) and a page to read and try it
  # (/docs) on the REST port. They contain nothing about your installation.
  #docs: true

  # Close a REST connection that has been idle for this long. Keep it above the idle timeout of your
  # load balancer (60 minutes for Envoy), or clients may get a 502.
  #idle-timeout: 1h5m

# Admin port.
admin:
  # Address of the admin port, as host:port. It serves health checks and metrics, and shows the
  # effective settings to this machine only. The port uses plain HTTP without authentication, so
  # don't expose it outside your internal network.
  #address: ":8081"

  # Serve Go profiles at /debug/pprof/ on the admin port.
  #pprof: false

  # How often to check the coordinator partitions for the metric coordsvc_key_partitions; 0s turns
  # this off. The same check updates coordsvc_quorum_up and coordsvc_broker_disk_failed. It needs
  # the same Kafka permissions as ok-to-stop. If Kafka denies access, coordsvc waits at least 15
  # minutes before it tries again.
  #key-partitions-interval: 30s

# TLS on the gRPC and REST ports.
tls:
  # Serve gRPC and REST over TLS 1.2 or later.
  #enabled: false

  # Server certificate in PEM format, followed by its intermediate certificates.
  #cert-file: "/etc/coordsvc/tls/tls.crt"

  # Private key of the server certificate, in PEM format and not encrypted.
  #key-file: "/etc/coordsvc/tls/tls.key"

  # Require a certificate from each client (require), or do not ask for one (off).
  #client-auth: "off"

  # CA certificates that may sign client certificates, in PEM format.
  #client-ca-file: "/etc/coordsvc/tls/clients-ca.crt"

# Authentication and authorization.
auth:
  # Client certificate names that are allowed to call coordsvc. Each is a common name, a DNS name or
  # a SPIFFE id, and a trailing * matches any text. By default, all names are allowed.
  #allowed-subjects: "orders.example,spiffe://prod.example/payments/*"

  # File with bearer tokens, one name:token per line. Every call then needs a token. If
  # auth.oidc.issuer is set too, coordsvc accepts both these tokens and JWTs.
  #token-file: "/etc/coordsvc/tokens"

  oidc:
    # URL of the OpenID Connect issuer whose JWTs coordsvc accepts as bearer tokens.
    #issuer: "https://login.example/realms/prod"

    # Accepted audiences (aud) of a JWT. It is required with auth.oidc.issuer.
    #audience: "coordsvc"

    # Accepted subjects (sub) of a JWT, in addition to the policy's jwt: callers. A trailing *
    # matches any text. A lone * is safe only if all of the issuer's users may call.
    #subjects: "system:serviceaccount:shop:orders"

    # CA certificates to verify the issuer's HTTPS server with, in PEM format. By default, coordsvc
    # trusts the system's CAs.
    #ca-file: "/etc/coordsvc/issuer-ca.crt"

    # Maximum clock skew between the issuer and this machine.
    #clock-skew: 1m

  # YAML file that says which callers may look up which keys. Without it, every caller may look up
  # every key. The format is described at
  # https://github.com/coordsvc/coordsvc/blob/main/docs/security.md#3-a-policy.
  #policy-file: "/etc/coordsvc/policy.yaml"

# Limits.
limits:
  # Maximum number of calls in flight, across all callers and both gRPC and REST.
  #max-calls-in-flight: 2000

  # Maximum estimated memory for all calls in flight; 0B derives it from the process's memory limit.
  # Kafka's responses have a separate limit of the same size. 0B means half of GOMEMLIMIT, or 1GiB
  # if there is no such limit, but never less than the largest call needs.
  #max-calls-memory: 0B

  # Maximum size of a request on both ports: a gRPC message or a REST body. 8MiB is enough for
  # 10,000 keys of 800 bytes each.
  #max-message-bytes: 8MiB

  # Ask a client to reconnect once its connection is this old. This applies to gRPC and HTTP/1.1,
  # but not to REST over HTTP/2, which would lose calls.
  #max-connection-age: 5m

  # Maximum number of keys that may wait for Kafka, across all callers. This limits memory use if
  # Kafka stops responding.
  #max-waiting-keys: 1000000

# Logging.
log:
  # Lowest level to log. Keys are logged only at the debug level.
  #level: "info"

  # Log format: human-readable lines (text) or one JSON object per line (json). coordsvc logs to
  # standard error.
  #format: "text"

# Tracing.
tracing:
  # Base URL of an OpenTelemetry collector that accepts OTLP over HTTP. If the collector is slow or
  # down, spans are dropped. coordsvc honors OTEL_EXPORTER_OTLP_HEADERS,
  # OTEL_EXPORTER_OTLP_CERTIFICATE and OTEL_RESOURCE_ATTRIBUTES.
  #endpoint: "http://otel-collector.example:4318"

  # Fraction of calls to trace, from 0 (none) to 1 (all). If a call has a W3C traceparent header,
  # that header decides.
  #sample-ratio: 0.01

# Shutdown.
shutdown:
  # How long to keep serving calls after a shutdown signal, while the readiness check already fails.
  # A second signal stops the process immediately.
  #drain-delay: 5s

  # How long calls in flight may take after the drain delay before coordsvc cancels them. Keep it
  # above lookup.max-timeout, and give the process a grace period that is longer than the sum of
  # both shutdown settings.
  #drain-timeout: 35s
