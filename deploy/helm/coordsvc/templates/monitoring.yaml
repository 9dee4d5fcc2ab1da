{{- range $kind, $monitor := dict "ServiceMonitor" .Values.metrics.serviceMonitor "PodMonitor" .Values.metrics.podMonitor }}
{{- if $monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: {{ $kind }}
metadata:
  {{- include "coordsvc.metadata" (list $ "" nil $monitor.labels) | nindent 2 }}
spec:
  # The name of the release becomes the job label. The alerts and the dashboard group by namespace and job.
  jobLabel: app.kubernetes.io/instance
  selector:
    matchLabels:
      {{- if eq $kind "PodMonitor" }}
      {{- include "coordsvc.selectorLabels" $ | nindent 6 }}
      {{- else }}
      app.kubernetes.io/name: {{ include "coordsvc.name" $ | quote }}
      app.kubernetes.io/instance: {{ $.Release.Name | quote }}
      app.kubernetes.io/component: headless
      {{- end }}
  {{ ternary "podMetricsEndpoints" "endpoints" (eq $kind "PodMonitor") }}:
    - port: admin
      path: /metrics
      {{- if $monitor.honorLabels }}
      honorLabels: true
      {{- end }}
      {{- with $monitor.interval }}
      interval: {{ . | quote }}
      {{- end }}
      {{- with $monitor.scrapeTimeout }}
      scrapeTimeout: {{ . | quote }}
      {{- end }}
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "coordsvc.metadata" (list $ "" nil .labels) | nindent 2 }}
spec:
  groups:
    {{- range ($.Files.Get "files/coordsvc.rules.yaml" | fromYaml).groups }}
    - name: {{ .name | quote }}
      rules:
        {{- range .rules }}
        {{- /* Pods that are gone leave no targets behind, so name the job. Only the chart's own monitors make it known. */}}
        {{- if and (eq .alert "CoordsvcAbsent") (or $.Values.metrics.serviceMonitor.enabled $.Values.metrics.podMonitor.enabled) }}
        {{- $_ := set . "expr" (printf "absent(coordsvc_build_info{job=%q,namespace=%q})" $.Release.Name $.Release.Namespace) }}
        {{- end }}
        {{- if not (has .alert $.Values.metrics.prometheusRule.disabledAlerts) }}
        {{- toYaml (list .) | nindent 8 }}
        {{- end }}
        {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- with .Values.metrics.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "coordsvc.metadata" (list $ "-dashboard" .annotations .labels) | nindent 2 }}
data:
  coordsvc.json: |
    {{- $.Files.Get "files/coordsvc.json" | nindent 4 }}
{{- end }}
{{- end }}
