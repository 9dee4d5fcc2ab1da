{{- range $kind, $route := dict "HTTPRoute" .Values.gateway.httpRoute "GRPCRoute" .Values.gateway.grpcRoute }}
{{- if $route.enabled }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- include "coordsvc.metadata" (list $ "" $route.annotations $route.labels) | nindent 2 }}
spec:
  parentRefs:
    {{- toYaml $route.parentRefs | nindent 4 }}
  {{- with $route.hostnames }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - backendRefs:
        - name: {{ include "coordsvc.fullname" $ | quote }}
          port: {{ ternary $.Values.service.httpPort $.Values.service.grpcPort (eq $kind "HTTPRoute") }}
      {{- with $route.path | default "" | trimSuffix "/" }}
      matches:
        - path: {type: PathPrefix, value: {{ quote . }}}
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
