# Settings of the service coordsvc. You only have to set kafka.brokers. The commented values
# are the defaults, or examples if a setting has no default.
#
# Every user of this machine can read this file. Put passwords and private keys into files of
# their own (see LoadCredential= in coordsvc.service), and name those files here.
#
# Check the file:  coordsvc config --config /etc/coordsvc/coordsvc.yaml
# Apply it:        systemctl restart coordsvc

# Kafka cluster.
kafka:
  # Brokers to connect to first, as host:port. Two or three are enough, because coordsvc learns the
  # others from them. Put an IPv6 address in brackets: [2001:db8::1]:9092. An address can begin with
  # Kafka's protocol: SASL_SSL://kafka-1.example:9093 turns on kafka.tls.enabled. You must set it.
  #brokers: "kafka-1.example:9092,kafka-2.example:9092"

  # Settings file of a Kafka client, as Kafka's tools take it with --command-config. coordsvc takes
  # the brokers, TLS, the login and the client id from it, and ignores the rest. Each setting of
  # coordsvc itself overrides the file's.
  #properties-file: "client.properties"

  # Client id to send with every request. Brokers show it in their request logs and apply quotas to
  # it.
  #client-id: "coordsvc"

  # Discover all brokers of the cluster and spread lookups over them. Set it to false if coordsvc
  # can reach only the brokers of kafka.brokers.
  #discover-brokers: true

  # Addresses to dial in place of those of brokers, as host:port=host:port. Use it behind Docker,
  # kubectl port-forward or ssh -L. It applies to bootstrap and advertised addresses. Results and
  # TLS checks keep the broker's own name.
  #address-map: "kafka-0.kafka:9092=127.0.0.1:19092"

  # SOCKS5 proxy for connections to brokers, such as the one of ssh -D. Write host:port, or a URL
  # with socks5:// or socks5h://, which may have a user and a password. The proxy always resolves
  # the names of brokers.
  #proxy: "socks5://127.0.0.1:1080"

  # Maximum size of one broker's list of groups or transactional ids. 64MiB is enough for 500,000
  # groups with names of 90 bytes. limits.max-calls-memory must be three times the size of the list.
  #max-list-bytes: 64MiB

  # Timeout of each step of a new connection: the TCP dial, the TLS handshake, and each request for
  # versions or authentication. A broker that never responds to ApiVersions (Kafka 0.9) costs one
  # such timeout.
  #dial-timeout: 5s

  # How long to wait for a response before closing the connection. If the broker is silent, its keys
  # go to another broker earlier, usually within 1s.
  #request-timeout: 10s

  # Version of the first ApiVersions request on a connection. Lower it only if a proxy or broker
  # closes the connection instead of rejecting an unknown version.
  #max-api-versions: 3

  tls:
    # Use TLS for connections to brokers. The port must belong to a listener with the protocol SSL
    # or SASL_SSL.
    #enabled: false

    # CA certificates to verify the brokers with, in PEM format. The default is the CAs of the
    # operating system. coordsvc reads the files of kafka.tls.* again for each new connection. If a
    # changed file is invalid, the previous content stays in use.
    #ca-file: "/etc/coordsvc/kafka-ca.pem"

    # Client certificate for brokers that require one, with its chain, in PEM format. It needs
    # kafka.tls.key-file.
    #cert-file: "/etc/coordsvc/kafka-client.pem"

    # Private key of kafka.tls.cert-file, in PEM format and not encrypted.
    #key-file: "/etc/coordsvc/kafka-client-key.pem"

    # Lists of revoked certificates (CRLs) to check the brokers against. coordsvc refuses a broker
    # if its certificate is revoked, or if the file has no complete and current list that covers it,
    # as with openssl verify -crl_check.
    #crl-file: "/etc/coordsvc/kafka-crl.pem"

    # The only TLS version to use with brokers. The default is both.
    #version: "TLSv1.3"

    # Host name that every broker certificate must contain. The default is the host of the broker's
    # address.
    #server-name: "kafka.example"

    # Accept broker certificates without the broker's host name. coordsvc still verifies that a
    # trusted CA signed them. Use it if your own CA issues certificates without host names. Everyone
    # who has a certificate of this CA can then pose as a broker.
    #skip-host-name-check: false

    # Accept any broker certificate. An attacker on the network can then read and change all
    # traffic, so use it only for tests.
    #insecure-skip-verify: false

  sasl:
    # SASL mechanism for connections to brokers. Without it, connections do not authenticate. PLAIN
    # and OAUTHBEARER send the secret itself, so use them with TLS. AWS_MSK_IAM is for Amazon MSK:
    # coordsvc finds the AWS credentials as the AWS CLI does. GSSAPI is Kerberos.
    #mechanism: "SCRAM-SHA-512"

    # User name for PLAIN and SCRAM. To look up a group or a transactional id, the user needs the
    # operation DESCRIBE on it.
    #username: "coordsvc"

    # Password for PLAIN and SCRAM. Other users of the machine can see flags, so prefer
    # kafka.sasl.password-file.
    #password: "change-me"

    # File with the password for PLAIN and SCRAM. coordsvc ignores a line end after the password. It
    # reads the file again for each authentication, so a new password needs no restart.
    #password-file: "/run/secrets/kafka-password"

    # File with the token for OAUTHBEARER. coordsvc reads it again for each authentication. Replace
    # the token before it expires.
    #token-file: "/run/secrets/kafka-token"

    oauth:
      # URL that issues tokens for OAUTHBEARER, in place of kafka.sasl.token-file. Without a user or
      # a refresh token, coordsvc uses the client credentials grant. It requests a new token when a
      # fifth of the old one's lifetime is left.
      #token-endpoint-url: "https://login.example/oauth2/token"

      # Client id for the token endpoint.
      #client-id: "coordsvc"

      # Client secret for the token endpoint. Other users of the machine can see flags, so prefer
      # kafka.sasl.oauth.client-secret-file.
      #client-secret: "change-me"

      # File with the client secret. coordsvc ignores a line end after the secret. It reads the file
      # again for each new token.
      #client-secret-file: "/run/secrets/oauth-client-secret"

      # File with a JWT that identifies the client in place of a client secret (RFC 7523). coordsvc
      # reads it again for each new token.
      #client-assertion-file: "/run/secrets/oauth-assertion"

      # User to log in as at the token endpoint, with the password grant. A client secret is then
      # optional.
      #username: "operator"

      # File with the password of kafka.sasl.oauth.username.
      #password-file: "/run/secrets/oauth-password"

      # File with a refresh token to log in with at the token endpoint. A client secret is then
      # optional. If the endpoint issues a new refresh token, the clusters of one process share it,
      # in memory only. If the endpoint accepts each token only once, replicas and commands cannot
      # share a token, and each start needs a new one.
      #refresh-token-file: "/run/secrets/oauth-refresh-token"

      # Scopes to request from the token endpoint, separated by spaces.
      #scope: "kafka.read"

      # Audience to request from the token endpoint, as Auth0 requires.
      #audience: "kafka"

      # PEM file with the CAs that sign the certificate of the token endpoint. Without it, coordsvc
      # trusts the CAs of the operating system. coordsvc reads the file again for each new token.
      #ca-file: "/etc/coordsvc/login-ca.pem"

      # SASL extensions to send with the token (KIP-342), as name=value. Confluent Cloud requires
      # logicalCluster and identityPoolId.
      #extensions: "logicalCluster=lkc-abc123,identityPoolId=pool-1"

    # JAAS file of a Java client, with Krb5LoginModule in the block KafkaClient. It implies the
    # mechanism GSSAPI. Every other source overrides it, and it has no effect if
    # kafka.properties-file has sasl.jaas.config.
    #jaas-file: "/etc/kafka/jaas.conf"

    kerberos:
      # First part of the brokers' Kerberos principal, SERVICE/HOST. HOST is the name by which
      # coordsvc knows a broker.
      #service-name: "kafka"

      # Kerberos principal of coordsvc. Without a realm, it gets default_realm. The default is the
      # principal of the ticket cache, or the only one in the keytab.
      #principal: "coordsvc@EXAMPLE.COM"

      # Keytab for GSSAPI. coordsvc gets new tickets by itself, and reads the file again if it
      # changes.
      #keytab-file: "/run/secrets/coordsvc.keytab"

      # Ticket cache for GSSAPI, as kinit -c writes it. coordsvc reads it again if it changes, but
      # does not renew its tickets. Without a keytab, the default is KRB5CCNAME, then
      # default_ccache_name, then /tmp/krb5cc_UID.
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

      # AWS profile with the credentials for AWS_MSK_IAM, from the files of the AWS CLI. It takes
      # precedence over keys in the environment.
      #profile: "kafka"

      # IAM role to assume for AWS_MSK_IAM, for example if the cluster belongs to another account.
      #role-arn: "arn:aws:iam::123456789012:role/kafka-reader"

      # Session name of the IAM role that coordsvc assumes. CloudTrail shows it. The default is
      # coordsvc. If the role comes from an AWS profile or from AWS_ROLE_ARN, a session name there
      # takes precedence.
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

      # AWS region in which coordsvc assumes kafka.sasl.aws.role-arn. The default is the region of
      # the environment or profile, then that of the brokers.
      #sts-region: "eu-west-1"

# Connections to brokers.
pool:
  # Maximum number of connections to one broker. Kafka processes one request at a time on each
  # connection, so this also limits how many requests of one instance a broker processes
  # concurrently. Brokers older than Kafka 3.0 take one key per request, so up to 16 connections
  # speed up large calls.
  #max-connections-per-broker: 4

  # Close a connection that was not used for this long. Keep it below connections.max.idle.ms of the
  # brokers (10 minutes by default) and below the idle timeout of firewalls on the way.
  #max-idle-time: 3m

  # Replace a connection after this time. Each connection lives up to a tenth shorter, so that they
  # do not all end together.
  #max-lifetime: 1h

  # How long a batch of keys waits for a free connection. After that, coordsvc retries the keys
  # until their callers' timeouts.
  #acquire-timeout: 2s

  # Maximum number of batches in the queue for a connection, for all brokers together. If the queue
  # is full, coordsvc retries the keys later.
  #max-waiters: 1024

# Lookups.
lookup:
  # Maximum number of keys in one call. coordsvc refuses a larger call as a whole.
  #max-keys: 10000

  # Maximum number of keys in one request to Kafka 3.0 or later. coordsvc splits a large call into
  # batches of this size and spreads them over brokers and connections, so that small calls do not
  # wait for the whole large one.
  #chunk-keys: 500

  # Maximum number of requests in flight on one connection to a broker older than Kafka 3.0.
  #pipeline-window: 32

  # Timeout of a call that does not set one. Until then, coordsvc retries keys whose coordinator is
  # not available yet.
  #default-timeout: 5s

  # Maximum timeout of a call. A call that sets a longer one gets this one.
  #max-timeout: 30s

  # Never create an internal topic of Kafka. Without this, the first lookup of a group, a
  # transactional id or a share partition creates the topic for its type. With it, the lookup fails
  # with INTERNAL_TOPIC_MISSING until a Kafka client uses the first key of the type.
  #read-only: false

# gRPC port.
grpc:
  # Address of the gRPC port, as host:port. Without a host, coordsvc listens on all addresses of the
  # machine. Port 0 selects a free port, which the log names.
  #address: ":9090"

  # Serve gRPC reflection, which tells tools such as grpcurl the available methods. It requires the
  # same credentials as a call.
  #reflection: true

# REST port.
http:
  # Address of the REST port, as host:port.
  #address: ":8080"

  # Serve the console for operators (/console) on the REST port. It has the same authentication,
  # policy and limits as the API.
  #console: true

  # Serve the API description (/openapi3.json and /openapi.json) and a page to read and try it
  # (/docs) on the REST port. They need no credentials and contain nothing about your installation.
  #docs: true

  # Close a REST connection after this time without a request. The load balancer in front must close
  # its idle connections first. Otherwise it may send a request just when coordsvc closes the
  # connection, and return a 502 to the client. Envoy closes them after 60 minutes.
  #idle-timeout: 1h5m

# Admin port.
admin:
  # Address of the admin port, as host:port: health, metrics and the settings in force. It is plain
  # HTTP without authentication, so keep it inside the cluster.
  #address: ":8081"

  # Serve Go profiles at /debug/pprof/ on the admin port. A CPU profile costs a few percent of the
  # CPU while it runs.
  #pprof: false

  # How often to read the partitions behind keys for the metric coordsvc_key_partitions; 0s turns
  # this off. The same read gives coordsvc_quorum_up and coordsvc_broker_disk_failed. It needs the
  # permissions of a verdict. After a denial, coordsvc waits at least 15 minutes. Brokers before
  # Kafka 2.8 send all topics for each read.
  #key-partitions-interval: 30s

# TLS on the gRPC and REST ports.
tls:
  # Serve gRPC and REST over TLS 1.2 or later. The admin port stays plain HTTP, so that probes work.
  #enabled: false

  # Server certificate in PEM format, followed by its intermediate certificates. coordsvc reads the
  # files of tls.* and auth.* again every 10 seconds, so a change needs no restart. If a changed
  # file is invalid, coordsvc logs the error and keeps using the previous content.
  #cert-file: "/etc/coordsvc/tls/tls.crt"

  # Private key of the server certificate, in PEM format and not encrypted.
  #key-file: "/etc/coordsvc/tls/tls.key"

  # Require a certificate from each client (require), or do not ask for one (off).
  #client-auth: "off"

  # CA certificates that may sign client certificates, in PEM format. After you remove a CA from the
  # file, coordsvc refuses its clients within 10 seconds, on open connections too.
  #client-ca-file: "/etc/coordsvc/tls/clients-ca.crt"

# Authentication and authorization.
auth:
  # Names of the client certificates that may call. Without it, every certificate that a CA of
  # tls.client-ca-file signed may call. A name is a common name, a DNS name or a SPIFFE id. A star
  # at its end matches any rest.
  #allowed-subjects: "orders.example,spiffe://prod.example/payments/*"

  # File with bearer tokens, one name:token per line. If you set this or auth.oidc.issuer, every
  # call needs a token. If you set both, either kind of token works.
  #token-file: "/etc/coordsvc/tokens"

  oidc:
    # URL of the OpenID Connect issuer whose JWTs coordsvc accepts as bearer tokens. coordsvc
    # fetches its keys in the background, so it starts even if the issuer is down.
    #issuer: "https://login.example/realms/prod"

    # Accepted audiences (aud) of a JWT. The token must contain at least one of them. It is required
    # with auth.oidc.issuer.
    #audience: "coordsvc"

    # CA certificates to verify the issuer's HTTPS server with, in PEM format. The default is the
    # CAs of the operating system.
    #ca-file: "/etc/coordsvc/issuer-ca.crt"

    # Accepted difference between the clocks of the issuer and of this machine. A JWT stays valid
    # for this long after it expires.
    #clock-skew: 1m

  # YAML file that says which callers may look up which keys. Without it, every caller may look up
  # every key. See docs/security.md for the format.
  #policy-file: "/etc/coordsvc/policy.yaml"

# Limits.
limits:
  # Maximum number of calls in flight, for all callers and both protocols together. coordsvc refuses
  # more calls with OVERLOADED before it reads their body.
  #max-calls-in-flight: 2000

  # Maximum memory for all calls in flight, as an estimate; 0B derives it from the memory of the
  # process. Kafka's responses get as much again. docs/operations.md has the estimate and the
  # shares. coordsvc refuses a call beyond it with OVERLOADED, and reserves a quarter for small
  # calls. 0B means half of GOMEMLIMIT, which coordsvc sets in a container, or 1GiB without it. It
  # is never less than the largest call needs.
  #max-calls-memory: 0B

  # Maximum size of a request on both ports: a gRPC message or a REST body. 8MiB is enough for
  # 10,000 keys of 800 bytes each.
  #max-message-bytes: 8MiB

  # Ask a client to reconnect after this time, without losing a call. Clients then also find new
  # instances.
  #max-connection-age: 5m

  # Maximum number of keys that wait for Kafka, for all callers together. coordsvc refuses more keys
  # with OVERLOADED. This limits the memory if Kafka stops responding.
  #max-waiting-keys: 1000000

# Logging.
log:
  # Lowest level to log. Keys and group ids appear only at debug.
  #level: "info"

  # Log format: lines for people (text) or one JSON object per line (json). coordsvc logs to
  # standard error.
  #format: "text"

# Tracing.
tracing:
  # Base URL of an OpenTelemetry collector that accepts OTLP over HTTP. Without it, coordsvc creates
  # no traces. With https://, it verifies the collector with the CAs of the operating system. A slow
  # or missing collector never delays a call, because coordsvc drops the spans. It respects
  # OTEL_EXPORTER_OTLP_HEADERS, OTEL_EXPORTER_OTLP_CERTIFICATE and OTEL_RESOURCE_ATTRIBUTES.
  #endpoint: "http://otel-collector.example:4318"

  # Share of the calls to trace, from 0 (none) to 1 (all). If a call has a W3C traceparent header,
  # that header decides.
  #sample-ratio: 0.01

# Shutdown.
shutdown:
  # How long to serve calls after the signal to stop, while readiness fails. Load balancers need
  # this time to send new calls elsewhere. A second signal stops the process immediately.
  #drain-delay: 5s

  # How long calls in flight may take after the drain delay before coordsvc cancels them. Make it
  # longer than lookup.max-timeout. Make the supervisor's grace period longer than both shutdown
  # settings together (terminationGracePeriodSeconds in Kubernetes is 30 by default).
  #drain-timeout: 35s
