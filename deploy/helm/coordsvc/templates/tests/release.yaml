{{- if .Values.tests.enabled }}
# helm test checks that the release is ready, and that every broker responds, or every cluster if `config.clusters` has some. A failed Pod remains, so that you can read its log.
apiVersion: v1
kind: Pod
metadata:
  {{- include "coordsvc.metadata" (list . "-test" (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded") (include "coordsvc.testLabels" . | fromYaml)) | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "coordsvc.podSpec" . | nindent 2 }}
  {{- with .Values.podSecurityContext }}
  securityContext:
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
      {{- include "coordsvc.container" $ | nindent 6 }}
      args: {{ toJson $args }}
    {{- end }}
{{- end }}
