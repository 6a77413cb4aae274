{{- if .Values.networkPolicy.enabled }}
{{- $ports := include "jangada.ports" . | fromYaml }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "jangada.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "jangada.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The nodes reach every port: `jangada status` has them try each other's addresses.
    - from:
        - podSelector:
            matchLabels:
              {{- include "jangada.nodeLabels" . | nindent 14 }}
    {{- if .Values.firstUser.passwordSecret }}
    - ports: [{port: {{ $ports.grpc }}}]
      from:
        - podSelector:
            matchLabels:
              {{- include "jangada.labels" . | nindent 14 }}
              app.kubernetes.io/component: first-user
    {{- end }}
    {{- if (.Values.apply).file }}
    - ports: [{port: {{ $ports.grpc }}}]
      from:
        - podSelector:
            matchLabels:
              {{- include "jangada.labels" . | nindent 14 }}
              app.kubernetes.io/component: apply
    {{- end }}
    {{- if .Values.mirror.sourceSecret }}
    - ports: [{port: {{ $ports.grpc }}}]
      from:
        - podSelector:
            matchLabels:
              {{- include "jangada.mirrorLabels" . | nindent 14 }}
    {{- end }}
    - ports: [{port: {{ $ports.grpc }}}, {port: {{ $ports.kafka }}}]
      {{- with .Values.networkPolicy.clients }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{port: {{ $ports.http }}}]
      {{- with .Values.networkPolicy.http }}
      from: {{ toJson . }}
      {{- end }}
    {{- if .Values.external.type }}
    - ports: [{port: {{ $ports.grpc }}}, {port: 9094}]
      {{- with .Values.networkPolicy.external }}
      from: {{ toJson . }}
      {{- end }}
    {{- end }}
{{- end }}
