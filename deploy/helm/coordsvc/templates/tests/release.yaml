{{- if .Values.tests.enabled }}
# helm test checks that the release is ready, and that every broker responds, or every cluster if `config.clusters` has some. A failed Pod remains, so that you can read its log.
apiVersion: v1
kind: Pod
metadata:
  {{- include "coordsvc.metadata" (list . "-test" (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded") (include "coordsvc.testLabels" . | fromYaml)) | nindent 2 }}
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "coordsvc.serviceAccountName" . | quote }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with .Values.podSecurityContext }}
  securityContext:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.extraInitContainers }}
  # They can fetch files that the settings name.
  initContainers:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    {{- $host := printf "%s-headless.%s.svc" (include "coordsvc.fullname" .) .Release.Namespace }}
    {{- $check := list (include "coordsvc.checkCommand" .) "--timeout" "30s" }}
    {{- if include "coordsvc.reference" (list . "kafkaBrokers") }}
    {{- /* For the service, this variable overrides the files. A command needs the flag, or it refuses files that name other brokers. */}}
    {{- $check = append $check "--kafka-brokers=$(COORDSVC_KAFKA_BROKERS)" }}
    {{- end }}
    {{- $commands := dict "brokers" $check }}
    {{- if .Values.service.headless.enabled }}
    {{- $_ := set $commands "ready" (list "healthcheck" "--ready" "--admin-address" (printf "%s:%s" $host (include "coordsvc.adminPort" .))) }}
    {{- end }}
    {{- range $name, $args := $commands }}
    - name: {{ $name }}
      image: {{ include "coordsvc.image" $ | quote }}
      imagePullPolicy: {{ $.Values.image.pullPolicy | quote }}
      args: {{ toJson $args }}
      env:
        {{- include "coordsvc.env" $ | nindent 8 }}
      {{- with $.Values.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $.Values.securityContext }}
      securityContext:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        {{- include "coordsvc.volumeMounts" $ | nindent 8 }}
        {{- with $.Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- end }}
  volumes:
    {{- include "coordsvc.volumes" . | nindent 4 }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
