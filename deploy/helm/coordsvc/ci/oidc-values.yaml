# JWTs from callers, OAUTHBEARER to the brokers, and a way out for no more than that.
config:
  kafka:
    brokers: [kafka.example:9092]
    tls:
      enabled: true
    sasl:
      mechanism: OAUTHBEARER
      oauth:
        token-endpoint-url: https://login.example:8443/oauth2/token
        client-id: coordsvc
        scope: kafka.read
        audience: kafka
        extensions: [logicalCluster=lkc-abc123, identityPoolId=pool-1]
  tls:
    enabled: true
  auth:
    oidc:
      issuer: https://issuer.example
      audience: [coordsvc]
      subjects: [orders-service, "repo:shop/ops:*"]
secrets:
  serverTLS:
    name: coordsvc-tls
  oidcCA:
    name: issuer-ca
  kafkaOAuthClientSecret:
    name: kafka-oauth
  kafkaOAuthCA:
    name: login-ca
networkPolicy:
  egress:
    enabled: true
