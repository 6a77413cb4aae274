{{- if .Values.serviceMonitor.enabled }}
{{- $tls := include "jangada.tlsSecret" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "jangada.name" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  jobLabel: app.kubernetes.io/name  # job="jangada"; the labels namespace and service tell clusters apart
  selector:
    matchLabels:
      {{- include "jangada.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if include "jangada.usesTls" (list . "http") }}
      scheme: https
      tlsConfig:
        serverName: {{ include "jangada.serviceHost" . }}
        ca:
          secret: {name: {{ quote $tls }}, key: ca.crt}
        {{- with .Values.serviceMonitor.clientCertificateSecret }}
        cert:
          secret: {name: {{ quote . }}, key: tls.crt}
        keySecret: {name: {{ quote . }}, key: tls.key}
        {{- end }}
      {{- end }}
{{- end }}
