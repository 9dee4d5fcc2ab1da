{{/* Who may call the API. The NetworkPolicy, the checks and the notes share these templates. */}}

{{/* "true" if callers need a token or a certificate. `extraEnv` and `configFrom` can't set authentication, so the chart always knows. */}}
{{- define "coordsvc.authenticates" -}}
{{- $tokens := or .Values.secrets.tokens.name (include "coordsvc.plain" (list . "auth.token-file")) -}}
{{- $issuer := include "coordsvc.plain" (list . "auth.oidc.issuer") -}}
{{- $certificates := eq (include "coordsvc.clientCertificates" .) "true" -}}
{{- if or $tokens $issuer $certificates }}true{{ end -}}
{{- end }}

{{/*
"true" if every Pod can get a token that the service accepts. A Pod chooses the audience of its service account token, so with the issuer
of a Kubernetes cluster, only client certificates or a policy restrict the callers. A token file doesn't, because either token is enough.
The issuer is a cluster if the policy names a service account, or if its URL is that of an API server or has one of the hosts below,
which belong to EKS, GKE, AKS, DigitalOcean, Alibaba's ACK, ROSA and OKE.
*/}}
{{- define "coordsvc.acceptsEveryPod" -}}
{{- $apiServer := `(kubernetes(\.default(\.svc(\.[^/:]*)?)?)?(:[0-9]+)?|([0-9.]+|\[.*\]|api\.[^/]+\.k8s\.local)(:443)?|[^/]+:6443)/?$` -}}
{{- $hosts := list
  `oidc[.-]eks\.[^/]+`
  `container\.googleapis\.com`
  `[^/]+\.(prod-aks\.azure\.com|azmk8s\.io)`
  `[^/]+\.k8s\.ondigitalocean\.com`
  `oidc-ack-[^/]+`
  `oidc\.[^/]+\.openshiftapps\.com|rh-oidc\.[^/]+`
  `objectstorage\.[^/]+\.oraclecloud\.com/n/[^/]+/b/oidc`
-}}
{{- $issuer := include "coordsvc.plain" (list . "auth.oidc.issuer") -}}
{{- $isCluster := regexMatch (printf "(?i)^https://(%s|(%s)(:[0-9]+)?(/|$))" $apiServer (join "|" $hosts)) $issuer -}}
{{- /* Without hide-other-clusters, a caller that no rule names may still list brokers and partitions, and run the checks. */ -}}
{{- $policy := .Values.policy | default dict -}}
{{- $namesCallers := index $policy "hide-other-clusters" -}}
{{- range $policy.rules -}}
{{- range .callers -}}
{{- if and $issuer (hasPrefix "jwt:system:serviceaccount:" .) }}{{ $isCluster = true }}{{ end -}}
{{- if and (hasSuffix "*" .) (hasPrefix (trimSuffix "*" .) "jwt:system:serviceaccount:") }}{{ $namesCallers = false }}{{ end -}}
{{- end -}}
{{- end -}}
{{- /* The chart can't read the user's own policy file, so it relies on it. */ -}}
{{- $restricted := or $namesCallers (include "coordsvc.plain" (list . "auth.policy-file")) (eq (include "coordsvc.clientCertificates" .) "true") -}}
{{- if and $isCluster (not $restricted) }}true{{ end -}}
{{- end }}

{{/* The values that restrict the callers if coordsvc.acceptsEveryPod. */}}
{{- define "coordsvc.examplePolicy" -}}
policy: {hide-other-clusters: true, rules: [{callers: ["jwt:system:serviceaccount:NAMESPACE:NAME"], prefixes: [""]}]}
{{- end }}

{{/*
The label of Pods that check their callers, as YAML, or nothing if these values don't make such Pods. Whatever authentication opens,
it opens only for Pods with this label, because the Pods that an upgrade has yet to replace may accept every call.
*/}}
{{- define "coordsvc.checksCallers" -}}
{{- if and (include "coordsvc.authenticates" .) (not (include "coordsvc.acceptsEveryPod" .)) }}{{ include "coordsvc.checksCallersLabel" . }}{{ end -}}
{{- end }}

{{- define "coordsvc.checksCallersLabel" }}coordsvc/checks-callers: "true"{{ end }}

{{/*
The peers that may connect to a port of any Pod of the release, with or without that label, as JSON: (list . "http"). With
authentication, the source ranges are missing here, because they may connect only to the Pods with the label.
*/}}
{{- define "coordsvc.peers" -}}
{{- $root := index . 0 -}}
{{- $peers := index $root.Values.networkPolicy (printf "%sFrom" (index . 1)) | default (list (dict "podSelector" dict)) -}}
{{- if not (include "coordsvc.checksCallers" $root) -}}
{{- $peers = concat $peers (include "coordsvc.rangePeers" . | fromJsonArray) -}}
{{- end -}}
{{- toJson $peers -}}
{{- end }}

{{/* The source ranges that the chart admits on a port, as peers in JSON: (list . "http"). A port without a list gets all of them. */}}
{{- define "coordsvc.rangePeers" -}}
{{- $root := index . 0 -}}
{{- $hasList := index $root.Values.networkPolicy (printf "%sFrom" (index . 1)) -}}
{{- $peers := list -}}
{{- range $root.Values.service.loadBalancerSourceRanges -}}
{{- if not (and $hasList (include "coordsvc.listsDecide" (list $root .))) -}}
{{- $peers = append $peers (dict "ipBlock" (dict "cidr" .)) -}}
{{- end -}}
{{- end -}}
{{- toJson $peers -}}
{{- end }}

{{/*
"true" if an ipBlock in `grpcFrom` or `httpFrom` overlaps a source range, so that the lists decide about that range: (list . "10.0.0.0/8").
An `except` doesn't undo the overlap, because adding the range would admit the very addresses that it excludes.
*/}}
{{- define "coordsvc.listsDecide" -}}
{{- $policy := (index . 0).Values.networkPolicy -}}
{{- $range := include "coordsvc.networkBits" (index . 1) -}}
{{- $overlaps := false -}}
{{- range concat ($policy.grpcFrom | default list) ($policy.httpFrom | default list) -}}
{{- with .ipBlock -}}
{{- $block := include "coordsvc.networkBits" .cidr -}}
{{- $overlaps = or $overlaps (hasPrefix $block $range) (hasPrefix $range $block) -}}
{{- end -}}
{{- end -}}
{{- if $overlaps }}true{{ end -}}
{{- end }}

{{/* The IP version and the network bits of a CIDR, so that hasPrefix finds a block inside another: 10.0.0.0/8 is "4:00001010". */}}
{{- define "coordsvc.networkBits" -}}
{{- /* These are the bits before and after the "::" of an IPv6 address, which stands for as many zeros as are missing. */ -}}
{{- $halves := list -}}
{{- range splitList "::" (dir .) -}}
{{- $bits := "" -}}
{{- range splitList ":" . | compact -}}
{{- if contains "." . -}}
{{- range splitList "." . }}{{ $bits = printf "%s%08b" $bits (atoi .) }}{{ end -}}
{{- else -}}
{{- $bits = printf "%s%016b" $bits (printf "0x%s" . | int) -}}
{{- end -}}
{{- end -}}
{{- $halves = append $halves $bits -}}
{{- end -}}
{{- $zeros := repeat (join "" $halves | len | sub 128 | max 0 | int) "0" -}}
{{ contains ":" . | ternary 6 4 }}:{{ join $zeros $halves | trunc (base . | atoi) }}
{{- end }}

{{/* The API ports for which the user lists no peers, as JSON. */}}
{{- define "coordsvc.unlistedPorts" -}}
{{- $ports := list -}}
{{- range list "grpc" "http" -}}
{{- if not (index $.Values.networkPolicy (printf "%sFrom" .)) }}{{ $ports = append $ports . }}{{ end -}}
{{- end -}}
{{- toJson $ports -}}
{{- end }}

{{/* The value that opens a port to callers outside the Kubernetes cluster without listing them, or nothing: (list . "http") */}}
{{- define "coordsvc.publishedBy" -}}
{{- $values := (index . 0).Values -}}
{{- $port := index . 1 -}}
{{- $route := printf "%sRoute" $port -}}
{{- if (index $values.ingress $port).enabled -}}
ingress.{{ $port }}.enabled
{{- else if (index $values.gateway $route).enabled -}}
gateway.{{ $route }}.enabled
{{- else if and (ne $values.service.type "ClusterIP") (not $values.service.loadBalancerSourceRanges) -}}
service.type
{{- end -}}
{{- end }}

{{/* The peers of the rules in `extraIngress` that apply to an API port, as JSON: (list . "http") */}}
{{- define "coordsvc.extraPeers" -}}
{{- $root := index . 0 -}}
{{- $name := index . 1 -}}
{{- $number := include (printf "coordsvc.%sPort" $name) $root | int -}}
{{- $peers := list -}}
{{- range $root.Values.networkPolicy.extraIngress -}}
{{- $applies := not .ports -}}
{{- range .ports -}}
{{- $hasNumber := and (le (int .port) $number) (le $number (.endPort | default .port | int)) -}}
{{- if and (eq (.protocol | default "TCP") "TCP") (or (not .port) (eq (toString .port) $name) $hasNumber) }}{{ $applies = true }}{{ end -}}
{{- end -}}
{{- if $applies }}{{ $peers = concat $peers (.from | default list) }}{{ end -}}
{{- end -}}
{{- toJson $peers -}}
{{- end }}

{{/*
"true" if the NetworkPolicy of the new Pods tells callers apart by their address on one of these ports: (list . (list "grpc" "http")).
A block for all addresses, such as 0.0.0.0/0, admits a caller whichever address the Pod sees, so other blocks of its IP version don't matter.
*/}}
{{- define "coordsvc.reliesOnAddresses" -}}
{{- $root := index . 0 -}}
{{- $relies := false -}}
{{- range $port := index . 1 -}}
{{- $peers := list -}}
{{- /* With authentication, a port without a list is open to everybody. */ -}}
{{- if or (index $root.Values.networkPolicy (printf "%sFrom" $port)) (not (include "coordsvc.checksCallers" $root)) -}}
{{- range list "coordsvc.peers" "coordsvc.rangePeers" "coordsvc.extraPeers" -}}
{{- $peers = concat $peers (include . (list $root $port) | fromJsonArray) -}}
{{- end -}}
{{- end -}}
{{- $admitsAll := dict -}}
{{- range $peers -}}
{{- with .ipBlock -}}
{{- $version := contains ":" .cidr | ternary "IPv6" "IPv4" -}}
{{- $_ := set $admitsAll $version (or (get $admitsAll $version) (and (hasSuffix "/0" .cidr) (not .except))) -}}
{{- end -}}
{{- end -}}
{{- $relies = or $relies (has false (values $admitsAll)) -}}
{{- end -}}
{{- if and $root.Values.networkPolicy.enabled $relies }}true{{ end -}}
{{- end }}

{{/*
The Service's externalTrafficPolicy, or nothing. With Cluster, the default of Kubernetes, the Pods see the address of a node instead of
the caller's, so an ipBlock would block the callers that it is meant to admit.
*/}}
{{- define "coordsvc.externalTrafficPolicy" -}}
{{- $needsLocal := and (ne .Values.service.type "ClusterIP") (include "coordsvc.reliesOnAddresses" (list . (list "grpc" "http"))) -}}
{{- .Values.service.externalTrafficPolicy | default (empty $needsLocal | ternary "" "Local") -}}
{{- end }}
