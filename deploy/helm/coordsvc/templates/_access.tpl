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

{{/* The peers that may connect to a port of any Pod of the release, with or without that label, as JSON: (list . "http") */}}
{{- define "coordsvc.peers" -}}
{{- $root := index . 0 -}}
{{- $peers := list (dict "podSelector" dict) -}}
{{- if not (include "coordsvc.checksCallers" $root) -}}
{{- range $root.Values.service.loadBalancerSourceRanges -}}
{{- $peers = append $peers (dict "ipBlock" (dict "cidr" .)) -}}
{{- end -}}
{{- end -}}
{{- index $root.Values.networkPolicy (printf "%sFrom" (index . 1)) | default $peers | toJson -}}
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

{{/*
The Service's externalTrafficPolicy, or nothing. With Cluster, the default of Kubernetes, the Pods see the address of a node instead of
the caller's, so an ipBlock would block the callers that it is meant to admit.
*/}}
{{- define "coordsvc.externalTrafficPolicy" -}}
{{- $default := "" -}}
{{- if and .Values.networkPolicy.enabled (ne .Values.service.type "ClusterIP") -}}
{{- range concat (include "coordsvc.peers" (list . "grpc") | fromJsonArray) (include "coordsvc.peers" (list . "http") | fromJsonArray) -}}
{{- with .ipBlock -}}
{{- if or .except (not (hasSuffix "/0" .cidr)) }}{{ $default = "Local" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- .Values.service.externalTrafficPolicy | default $default -}}
{{- end }}
