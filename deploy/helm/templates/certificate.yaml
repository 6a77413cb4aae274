{{- if .Values.tls.issuerRef }}
{{- $name := include "jangada.name" . }}
{{- $external := include "jangada.external" . | fromYaml }}
{{- $isAddress := regexMatch "^[0-9.]+$" $external.host }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  secretName: {{ include "jangada.tlsSecret" . | quote }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  commonName: {{ $name }}
  subject:
    organizationalUnits: [jangada-nodes]  # tls.node_subjects knows a node by it
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256}
  dnsNames:
    - "*.{{ include "jangada.podDomain" . }}"
    - {{ include "jangada.serviceHost" . }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}
    - localhost
    {{- if and $external.type (not $isAddress) }}
    - {{ replace "{pod}" $name $external.host | quote }}
    {{- if contains "{pod}" $external.host }}
    {{- range until (int .Values.replicas) }}
    - {{ replace "{pod}" (printf "%s-%d" $name .) $external.host | quote }}
    {{- end }}
    {{- end }}
    {{- end }}
  {{- if and $external.type $isAddress }}
  ipAddresses: [{{ quote $external.host }}]
  {{- end }}
{{- end }}
