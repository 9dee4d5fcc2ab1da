{{/* What the service's Pods and the Pod of helm test have in common. */}}

{{- define "coordsvc.podSpec" -}}
serviceAccountName: {{ include "coordsvc.serviceAccountName" . | quote }}
automountServiceAccountToken: false
# Do not add environment variables for every Service of the namespace.
enableServiceLinks: false
{{- /* The Pod of helm test needs the init containers too, because they can fetch files that the settings name. */}}
{{- range $field, $value := dict "imagePullSecrets" .Values.image.pullSecrets "nodeSelector" .Values.nodeSelector "tolerations" .Values.tolerations "initContainers" .Values.extraInitContainers }}
{{- with $value }}
{{ $field }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
volumes:
  {{- include "coordsvc.volumes" . | nindent 2 }}
  {{- with .Values.extraVolumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/*
The fields of each container that runs coordsvc. COORDSVC_CONFIG also serves `kubectl exec POD -- /coordsvc config`.
COORDSVC_IN_IMAGE lets an API without authentication listen on the Pod's address. An image that users build themselves may lack it.
*/}}
{{- define "coordsvc.container" -}}
image: {{ include "coordsvc.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy | quote }}
env:
  - name: COORDSVC_CONFIG
    value: /etc/coordsvc/config/coordsvc.yaml
  - name: COORDSVC_IN_IMAGE
    value: "true"
  {{- range $name, $path := include "coordsvc.configFrom" . | fromYaml }}
  {{- with include "coordsvc.reference" (list $ $name) }}
  - name: COORDSVC_{{ regexReplaceAll "[.-]" $path "_" | upper }}
    valueFrom:
      {{- nindent 6 . }}
  {{- end }}
  {{- end }}
  {{- with .Values.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with .Values.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.securityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
volumeMounts:
  {{- include "coordsvc.volumeMounts" . | nindent 2 }}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* Volumes for the settings file, the policy, the krb5.conf and the Secrets. */}}
{{- define "coordsvc.volumes" -}}
- name: config
  configMap:
    name: {{ include "coordsvc.fullname" . | quote }}
{{- if .Values.policy }}
- name: policy
  configMap:
    name: {{ printf "%s-policy" (include "coordsvc.fullname" .) | quote }}
{{- end }}
{{- if include "coordsvc.krb5Conf" . }}
- name: kerberos
  configMap:
    {{- if .Values.kerberos.config }}
    name: {{ printf "%s-kerberos" (include "coordsvc.fullname" .) | quote }}
    {{- else }}
    name: {{ .Values.kerberos.configMap.name | quote }}
    items:
      - {key: {{ .Values.kerberos.configMap.key | quote }}, path: krb5.conf}
    {{- end }}
{{- end }}
{{- range include "coordsvc.mountedSecrets" . | fromJsonArray }}
- name: {{ .volume }}
  secret:
    secretName: {{ .secret | quote }}
    # The Pod's group (podSecurityContext.fsGroup) must be able to read the files.
    defaultMode: 0440
    items:
      {{- range .keys }}
      - {key: {{ quote . }}, path: {{ quote . }}}
      {{- end }}
{{- end }}
{{- end }}

{{- define "coordsvc.volumeMounts" -}}
{{- range include "coordsvc.volumes" . | fromYamlArray }}
- {name: {{ .name }}, mountPath: /etc/coordsvc/{{ if .secret }}secrets/{{ end }}{{ .name }}, readOnly: true}
{{- end }}
{{- end }}
