{{/* Who may call the API. The NetworkPolicy, the checks and the notes share these templates. */}}

{{/* "true" if callers need a token or a certificate. `extraEnv` and `configFrom` can't set authentication, so the chart always knows. */}}
{{- define "coordsvc.authenticates" -}}
{{- $tokens := or .Values.secrets.tokens.name (include "coordsvc.plain" (list . "auth.token-file")) -}}
{{- $issuer := include "coordsvc.plain" (list . "auth.oidc.issuer") -}}
{{- $certificates := eq (include "coordsvc.clientCertificates" .) "true" -}}
{{- if or $tokens $issuer $certificates }}true{{ end -}}
{{- end }}

{{/* The peers of a port for which the user lists none, as JSON. An empty list admits everybody. */}}
{{- define "coordsvc.defaultCallers" -}}
{{- $peers := list -}}
{{- if not (include "coordsvc.authenticates" .) -}}
{{- $peers = append $peers (dict "podSelector" dict) -}}
{{- range .Values.service.loadBalancerSourceRanges -}}
{{- $peers = append $peers (dict "ipBlock" (dict "cidr" .)) -}}
{{- end -}}
{{- end -}}
{{- toJson $peers -}}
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
