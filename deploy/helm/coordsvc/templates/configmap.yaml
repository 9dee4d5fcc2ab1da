apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "coordsvc.metadata" (list . "" nil nil) | nindent 2 }}
data:
  coordsvc.yaml: |
    {{- include "coordsvc.config" . | nindent 4 }}
{{- with .Values.policy }}
---
# The policy has its own ConfigMap, because the service reads a changed policy without a restart.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "coordsvc.metadata" (list $ "-policy" nil nil) | nindent 2 }}
data:
  policy.yaml: |
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- with (.Values.kerberos).config }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "coordsvc.metadata" (list $ "-kerberos" nil nil) | nindent 2 }}
data:
  krb5.conf: {{ toJson . }}
{{- end }}
