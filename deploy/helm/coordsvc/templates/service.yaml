{{- $tls := eq (include "coordsvc.tls" .) "true" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "coordsvc.metadata" (list . "" .Values.service.annotations .Values.service.labels) | nindent 2 }}
spec:
  type: {{ .Values.service.type | quote }}
  {{- with .Values.service.trafficDistribution }}
  trafficDistribution: {{ . | quote }}
  {{- end }}
  {{- with include "coordsvc.externalTrafficPolicy" . }}
  externalTrafficPolicy: {{ . | quote }}
  {{- end }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    {{- include "coordsvc.selectorLabels" . | nindent 4 }}
    {{- $label := include "coordsvc.checksCallers" . }}
    {{- $published := or (ne .Values.service.type "ClusterIP") (include "coordsvc.publishedBy" (list . "grpc")) (include "coordsvc.publishedBy" (list . "http")) }}
    {{- if and $label $published }}
    # A NetworkPolicy can't keep outside callers from older Pods, because it may admit their proxy or their node.
    {{- $label | nindent 4 }}
    {{- end }}
  ports:
    - name: grpc
      port: {{ .Values.service.grpcPort }}
      targetPort: grpc
      appProtocol: {{ ternary "https" "kubernetes.io/h2c" $tls }}
    - name: http
      port: {{ .Values.service.httpPort }}
      targetPort: http
      appProtocol: {{ ternary "https" "http" $tls }}
{{- if .Values.service.headless.enabled }}
---
# The name of this Service resolves to the addresses of the Pods, so it has the Pods' ports.
apiVersion: v1
kind: Service
metadata:
  {{- include "coordsvc.metadata" (list . "-headless" nil (dict "app.kubernetes.io/component" "headless")) | nindent 2 }}
spec:
  clusterIP: None
  selector:
    {{- include "coordsvc.selectorLabels" . | nindent 4 }}
  ports:
    - name: grpc
      port: {{ include "coordsvc.grpcPort" . }}
      targetPort: grpc
      appProtocol: {{ ternary "https" "kubernetes.io/h2c" $tls }}
    - name: http
      port: {{ include "coordsvc.httpPort" . }}
      targetPort: http
      appProtocol: {{ ternary "https" "http" $tls }}
    - name: admin
      port: {{ include "coordsvc.adminPort" . }}
      targetPort: admin
      appProtocol: http
{{- end }}
