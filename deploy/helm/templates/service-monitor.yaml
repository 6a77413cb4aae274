{{- if .Values.serviceMonitor.enabled }}
{{- $tls := include "jangada.tlsSecret" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "jangada.name" . }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  jobLabel: app.kubernetes.io/name  # the alert rules expect job="jangada"
  selector:
    matchLabels:
      {{- include "jangada.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if and $tls (ne (get .Values.config "tls.http_mode" | toString) "off") }}
      scheme: https
      tlsConfig:
        serverName: {{ include "jangada.serviceHost" . }}
        ca:
          secret: {name: {{ quote $tls }}, key: ca.crt}
      {{- end }}
{{- end }}
