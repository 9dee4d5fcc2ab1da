# What values.yaml does not say by itself about its values: limits, and what lists and free maps hold. The key is the
# value's path. Type, default and description come from values.yaml, the part under config from the settings table of the
# service. values.schema.json is made of these: make generate.
$defs:
  strings: {type: array, items: {type: string, minLength: 1}}
  annotations: {type: object, additionalProperties: false, patternProperties: {"^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$": {type: string}}}
  labels:
    type: object
    additionalProperties: false
    patternProperties:
      "^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$": &labelValue
        {type: string, maxLength: 63, pattern: "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$"}
  object: {type: object}
  share: {type: [integer, string], minimum: 0, maximum: 2147483647, pattern: "^(0|[1-9][0-9]{0,2})%$"}
  shareOfAll: {type: [integer, string], minimum: 0, maximum: 2147483647, pattern: "^(100|[1-9]?[0-9])%$"}
  port: {type: integer, minimum: 1, maximum: 65535}
  secretKey: {type: string, pattern: "^(\\.?[-_a-zA-Z0-9][-._a-zA-Z0-9]*)$"}
  # The name of an object, or nothing.
  name: &name {type: string, pattern: "^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$", maxLength: 253}
  # The name of a volume or a container.
  label: &label {type: string, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", maxLength: 63}
  hostNames: &hostNames {type: array, items: {type: string, pattern: "^(\\*\\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"}}
  cidr: &cidr {type: string, pattern: "^([0-9]{1,3}(\\.[0-9]{1,3}){3}|[0-9a-fA-F:.]*:[0-9a-fA-F:.]*)/[0-9]{1,3}$"}
  prometheusDuration: {type: string, pattern: "^([0-9]+y)?([0-9]+w)?([0-9]+d)?([0-9]+h)?([0-9]+m)?([0-9]+s)?([0-9]+ms)?$"}
  labelSelector: &labelSelector
    type: object
    additionalProperties: false
    properties:
      matchLabels: {type: object, additionalProperties: *labelValue}
      matchExpressions:
        type: array
        items:
          type: object
          required: [key, operator]
          additionalProperties: false
          properties: {key: {type: string}, operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}, values: {type: array, items: {type: string}}}
  containers:
    type: array
    items: {type: object, required: [name, image], properties: {name: *label, image: {type: string}}}
  networkPeers: &networkPeers
    type: array
    items:
      type: object
      minProperties: 1
      additionalProperties: false
      properties:
        podSelector: *labelSelector
        namespaceSelector: *labelSelector
        ipBlock: {type: object, required: [cidr], additionalProperties: false, properties: {cidr: *cidr, except: {type: array, items: *cidr}}}
  ingressTLS:
    type: array
    items:
      type: object
      additionalProperties: false
      properties: {secretName: *name, hosts: *hostNames}
  parentRefs:
    type: array
    items:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        group: {type: string}
        kind: {type: string}
        namespace: *label
        name: {type: string, minLength: 1, maxLength: 253}
        sectionName: {type: string}
        port: {type: integer, minimum: 1, maximum: 65535}

configFrom.*:
  type: object
  maxProperties: 1
  additionalProperties: false
  properties:
    secretKeyRef: &keyRef
      type: object
      required: [name, key]
      additionalProperties: false
      properties: {name: {<<: *name, minLength: 1}, key: {$ref: "#/$defs/secretKey"}}
    configMapKeyRef: *keyRef
clusterSecrets:
  type: object
  additionalProperties:
    type: object
    additionalProperties: false
    properties:
      kafkaProperties: &clusterSecret
        type: object
        required: [name]
        additionalProperties: false
        properties: {name: {<<: *name, minLength: 1}, key: {$ref: "#/$defs/secretKey"}}
      kafkaCA: *clusterSecret
      kafkaClientTLS:
        type: object
        required: [name]
        additionalProperties: false
        properties: {name: {<<: *name, minLength: 1}, certKey: {$ref: "#/$defs/secretKey"}, keyKey: {$ref: "#/$defs/secretKey"}}
      kafkaPassword: *clusterSecret
      kafkaToken: *clusterSecret
      kafkaOAuthClientSecret: *clusterSecret
      kafkaOAuthCA: *clusterSecret
      kafkaKeytab: *clusterSecret
secrets.*.name: name
secrets.*.key: secretKey
secrets.*.certKey: secretKey
secrets.*.keyKey: secretKey
kerberos.configMap.name: name
kerberos.configMap.key: secretKey
policy:
  type: object
  additionalProperties: false
  properties:
    hide-other-clusters: {type: boolean}
    rules:
      type: array
      items:
        type: object
        required: [callers, prefixes]
        additionalProperties: false
        properties:
          callers: {type: array, minItems: 1, items: {type: string, pattern: "^(\\*|(token|jwt|cert):.*)$"}}
          clusters: {type: array, minItems: 1, items: {type: string}}
          key-types: {type: array, minItems: 1, items: {type: string, enum: [GROUP, TRANSACTION, SHARE]}}
          prefixes: {type: array, minItems: 1, items: {type: string}}
          topic-prefixes: {type: array, items: {type: string}}
image.repository: {type: string, pattern: "^[^@ ]+$"}
image.tag: {type: string, pattern: "^([_a-zA-Z0-9][-._a-zA-Z0-9]*)?$", maxLength: 128}
image.digest: {type: string, pattern: "^(sha256:[0-9a-f]{64})?$"}
image.pullPolicy: {type: string, enum: [Always, IfNotPresent, Never]}
image.pullSecrets:
  type: array
  items: {type: object, required: [name], additionalProperties: false, properties: {name: {type: string, minLength: 1}}}
nameOverride: {type: string, pattern: "^([a-z]([-a-z0-9]*[a-z0-9])?)?$", maxLength: 53}
fullnameOverride: {type: string, pattern: "^([a-z]([-a-z0-9]*[a-z0-9])?)?$", maxLength: 53}
rollingUpdate.maxSurge: share
rollingUpdate.maxUnavailable: shareOfAll
minReadySeconds: {type: [integer, "null"], minimum: 0, maximum: 2147483647}
preStopSleepSeconds: {type: [integer, "null"], minimum: 0, maximum: 3600}
terminationGracePeriodSeconds: {type: [integer, "null"], minimum: 1, maximum: 2147483647}
resources:
  type: object
  additionalProperties: false
  properties:
    requests: &quantities
      type: object
      additionalProperties: {type: [string, number, "null"], minimum: 0, pattern: "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([numkMGTPE]|[KMGTPE]i|[eE][0-9]+)?$"}
    limits: *quantities
    claims: {type: array, items: {type: object}}
podDisruptionBudget.maxUnavailable: shareOfAll
autoscaling.minReplicas: {type: integer, minimum: 1, maximum: 2147483647}
autoscaling.maxReplicas: {type: integer, minimum: 1, maximum: 2147483647}
autoscaling.targetCPUUtilizationPercentage: {type: [integer, "null"], minimum: 1, maximum: 2147483647}
autoscaling.targetMemoryUtilizationPercentage: {type: [integer, "null"], minimum: 1, maximum: 2147483647}
autoscaling.metrics:
  type: array
  items:
    type: object
    required: [type]
    additionalProperties: false
    properties:
      type: {type: string, enum: [ContainerResource, External, Object, Pods, Resource]}
      containerResource: {type: object}
      external: {type: object}
      object: {type: object}
      pods: {type: object}
      resource: {type: object}
autoscaling.behavior:
  type: object
  additionalProperties: false
  properties:
    scaleUp: &scaling
      type: object
      additionalProperties: false
      properties:
        policies:
          type: array
          items:
            type: object
            required: [type, value, periodSeconds]
            additionalProperties: false
            properties:
              type: {type: string, enum: [Pods, Percent]}
              value: {type: integer, minimum: 1, maximum: 2147483647}
              periodSeconds: {type: integer, minimum: 1, maximum: 1800}
        selectPolicy: {type: string, enum: [Max, Min, Disabled]}
        stabilizationWindowSeconds: {type: integer, minimum: 0, maximum: 3600}
        tolerance: {type: [string, number]}
    scaleDown: *scaling
service.type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer]}
service.grpcPort: port
service.httpPort: port
service.annotations: annotations
service.labels: labels
service.trafficDistribution: {type: string, enum: ["", PreferClose, PreferSameZone, PreferSameNode]}
service.externalTrafficPolicy: {type: string, enum: ["", Local, Cluster]}
service.loadBalancerSourceRanges: {type: array, items: *cidr}
serviceAccount.name: name
serviceAccount.annotations: annotations
networkPolicy.grpcFrom: networkPeers
networkPolicy.httpFrom: networkPeers
networkPolicy.adminFrom: networkPeers
networkPolicy.extraIngress:
  type: array
  items:
    type: object
    additionalProperties: false
    properties:
      from: *networkPeers
      ports: &networkPorts
        type: array
        items:
          type: object
          additionalProperties: false
          properties:
            protocol: {type: string, enum: [TCP, UDP, SCTP]}
            port: {type: [integer, string], minimum: 1, maximum: 65535}
            endPort: {type: integer, minimum: 1, maximum: 65535}
networkPolicy.egress.brokersTo: networkPeers
networkPolicy.egress.brokerPorts: {type: array, items: {type: integer, minimum: 1, maximum: 65535}}
networkPolicy.egress.kdcTo: networkPeers
networkPolicy.egress.kdcPort: port
networkPolicy.egress.extra:
  type: array
  items:
    type: object
    additionalProperties: false
    properties: {to: *networkPeers, ports: *networkPorts}
ingress.*.annotations: annotations
ingress.*.labels: labels
ingress.*.className: name
ingress.*.hosts: hostNames
ingress.*.path: {type: string, pattern: "^(/|(/[^/ ]+)+/?)$"}
ingress.*.pathType: {type: string, enum: [Exact, Prefix, ImplementationSpecific]}
ingress.*.tls: ingressTLS
gateway.*.annotations: annotations
gateway.*.labels: labels
gateway.*.parentRefs: parentRefs
gateway.*.hostnames: hostNames
gateway.httpRoute.path: {type: string, pattern: "^(/|(/[-A-Za-z0-9._~]+)+/?)$"}
metrics.*.labels: labels
metrics.*.annotations: annotations
metrics.*.interval: prometheusDuration
metrics.*.scrapeTimeout: prometheusDuration
metrics.prometheusRule.disabledAlerts: strings
probes.*.periodSeconds: {type: integer, minimum: 1, maximum: 2147483647}
probes.*.timeoutSeconds: {type: integer, minimum: 1, maximum: 2147483647}
probes.*.failureThreshold: {type: integer, minimum: 1, maximum: 2147483647}
podSecurityContext:
  type: object
  additionalProperties: false
  properties:
    appArmorProfile: &profile {type: [object, "null"]}
    fsGroup: &id {type: [integer, "null"], minimum: 0, maximum: 2147483647}
    fsGroupChangePolicy: &text {type: [string, "null"]}
    runAsGroup: *id
    runAsNonRoot: &flag {type: [boolean, "null"]}
    runAsUser: *id
    seLinuxChangePolicy: *text
    seLinuxOptions: *profile
    seccompProfile: *profile
    supplementalGroups: {type: array, items: {type: integer, minimum: 0, maximum: 2147483647}}
    supplementalGroupsPolicy: *text
    sysctls: {type: array, items: {type: object}}
    windowsOptions: *profile
securityContext:
  type: object
  additionalProperties: false
  properties:
    allowPrivilegeEscalation: *flag
    appArmorProfile: *profile
    capabilities:
      type: [object, "null"]
      additionalProperties: false
      properties: {add: {type: array, items: {type: string}}, drop: {type: array, items: {type: string}}}
    cgroupOptions: *profile
    privileged: *flag
    procMount: *text
    readOnlyRootFilesystem: *flag
    runAsGroup: *id
    runAsNonRoot: *flag
    runAsUser: *id
    seLinuxOptions: *profile
    seccompProfile: *profile
    windowsOptions: *profile
podLabels: labels
podAnnotations: annotations
commonLabels: labels
priorityClassName: name
nodeSelector: labels
tolerations:
  type: array
  items:
    type: object
    additionalProperties: false
    properties:
      key: {type: string}
      operator: {type: string, enum: [Exists, Equal, Lt, Gt]}
      value: {type: string}
      effect: {type: string, enum: ["", NoSchedule, PreferNoSchedule, NoExecute]}
      tolerationSeconds: {type: integer}
affinity:
  type: object
  additionalProperties: false
  properties:
    nodeAffinity:
      type: object
      additionalProperties: false
      properties: {preferredDuringSchedulingIgnoredDuringExecution: &objects {type: array, items: {type: object}}, requiredDuringSchedulingIgnoredDuringExecution: {type: object}}
    podAffinity: &podAffinity
      type: object
      additionalProperties: false
      properties: {preferredDuringSchedulingIgnoredDuringExecution: *objects, requiredDuringSchedulingIgnoredDuringExecution: *objects}
    podAntiAffinity: *podAffinity
topologySpreadConstraints:
  type: [array, "null"]
  items:
    type: object
    required: [maxSkew, topologyKey, whenUnsatisfiable]
    additionalProperties: false
    properties:
      labelSelector: *labelSelector
      matchLabelKeys: {type: array, items: {type: string}}
      maxSkew: {type: integer, minimum: 1, maximum: 2147483647}
      minDomains: {type: integer, minimum: 1, maximum: 2147483647}
      nodeAffinityPolicy: *text
      nodeTaintsPolicy: *text
      topologyKey: {type: string, minLength: 1}
      whenUnsatisfiable: {type: string, enum: [DoNotSchedule, ScheduleAnyway]}
extraEnv:
  type: array
  items:
    type: object
    required: [name]
    additionalProperties: false
    properties: {name: {type: string, pattern: "^[^=\\s]+$"}, value: {type: string}, valueFrom: {type: object}}
extraVolumes:
  type: array
  items: {type: object, required: [name], properties: {name: *label}}
extraVolumeMounts:
  type: array
  items: {type: object, required: [name, mountPath], properties: {name: {type: string}, mountPath: {type: string, pattern: "^/"}}}
extraContainers: containers
extraInitContainers: containers
extraObjects: {type: array, items: {type: [object, string], minProperties: 1, pattern: "[^\\s]"}}
