{{/* Who may call the API. The NetworkPolicy, the checks and the notes share these templates. */}}

{{/* "true" if callers need a token or a certificate. `extraEnv` and `configFrom` can't set authentication, so the chart always knows. */}}
{{- define "coordsvc.authenticates" -}}
{{- $tokens := or .Values.secrets.tokens.name (include "coordsvc.plain" (list . "auth.token-file")) -}}
{{- $issuer := include "coordsvc.plain" (list . "auth.oidc.issuer") -}}
{{- $certificates := eq (include "coordsvc.clientCertificates" .) "true" -}}
{{- if or $tokens $issuer $certificates }}true{{ end -}}
{{- end }}

{{/*
The label of Pods that check their callers, as YAML, or nothing if these values don't make such Pods. Whatever authentication opens,
it opens only for Pods with this label, because the Pods that an upgrade has yet to replace may accept every call.
*/}}
{{- define "coordsvc.checksCallers" -}}
{{- if include "coordsvc.authenticates" . }}{{ include "coordsvc.checksCallersLabel" . }}{{ end -}}
{{- end }}

{{- define "coordsvc.checksCallersLabel" }}coordsvc/checks-callers: "true"{{ end }}

{{/*
The peers that may connect to a port of any Pod of the release, with or without that label, as JSON: (list . "http"). The user's list is
final. Without one, the source ranges are peers only if there is no authentication, because otherwise older Pods must stay closed to them.
*/}}
{{- define "coordsvc.peers" -}}
{{- $root := index . 0 -}}
{{- $default := list (dict "podSelector" dict) -}}
{{- if not (include "coordsvc.authenticates" $root) -}}
{{- range $root.Values.service.loadBalancerSourceRanges -}}
{{- $default = append $default (dict "ipBlock" (dict "cidr" .)) -}}
{{- end -}}
{{- end -}}
{{- index $root.Values.networkPolicy (printf "%sFrom" (index . 1)) | default $default | toJson -}}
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
{{- if or (index $root.Values.networkPolicy (printf "%sFrom" $port)) (not (include "coordsvc.authenticates" $root)) -}}
{{- range list "coordsvc.peers" "coordsvc.extraPeers" -}}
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
