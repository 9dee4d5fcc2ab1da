{{- range $kind, $route := dict "HTTPRoute" .Values.gateway.httpRoute "GRPCRoute" .Values.gateway.grpcRoute }}
{{- if $route.enabled }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- include "coordsvc.metadata" (list $ "" $route.annotations $route.labels) | nindent 2 }}
spec:
  {{- /* The route spells out the defaults that Kubernetes would add, because Argo CD otherwise shows it as out of sync. */}}
  parentRefs:
    {{- range $route.parentRefs }}
    - {{ mergeOverwrite (dict "group" "gateway.networking.k8s.io" "kind" "Gateway") . | toYaml | indent 6 | trim }}
    {{- end }}
  {{- with $route.hostnames }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - backendRefs:
        - group: ""
          kind: Service
          name: {{ include "coordsvc.fullname" $ | quote }}
          port: {{ ternary $.Values.service.httpPort $.Values.service.grpcPort (eq $kind "HTTPRoute") }}
          weight: 1
      {{- $prefix := $route.path | default "" | trimSuffix "/" }}
      {{- if eq $kind "HTTPRoute" }}
      matches:
        - path: {type: PathPrefix, value: {{ $prefix | default "/" | quote }}}
      {{- end }}
      {{- with $prefix }}
      filters:
        - type: URLRewrite
          urlRewrite:
            path: {type: ReplacePrefixMatch, replacePrefixMatch: /}
        # The console needs the prefix for the commands that it shows.
        - type: RequestHeaderModifier
          requestHeaderModifier:
            set:
              - {name: X-Forwarded-Prefix, value: {{ quote . }}}
      {{- end }}
{{- end }}
{{- end }}
