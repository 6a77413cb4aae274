{{- define "jangada.applyFileName" -}}
{{ include "jangada.name" . }}-apply-{{ sha256sum .Values.apply.file | trunc 8 }}
{{- end }}
{{- define "jangada.applyPod" -}}
{{- $tls := include "jangada.tlsSecret" . -}}
metadata:
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
    app.kubernetes.io/component: apply
spec:
  {{- include "jangada.podSettings" . | nindent 2 }}
  {{- with (.Values.affinity).nodeAffinity }}
  affinity: {nodeAffinity: {{ toJson . }}}
  {{- end }}
  restartPolicy: Never  # a failed pod stays, with the message in its log
  containers:
    - name: apply
      image: {{ include "jangada.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command:
        - /usr/bin/jangada
        - --bootstrap={{ include "jangada.serviceHost" . }}:7092
        {{- if $tls }}
        - --tls-dir=/etc/jangada-tls
        {{- end }}
        - --timeout=10m
        - apply
        - /etc/jangada-apply/cluster.yaml
        {{- if eq (.Values.apply.confirm | default "") (sha256sum .Values.apply.file) }}
        - --yes
        {{- end }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 512Mi}
      {{- include "jangada.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - {name: file, mountPath: /etc/jangada-apply, readOnly: true}
        {{- if $tls }}
        - {name: tls, mountPath: /etc/jangada-tls, readOnly: true}
        {{- end }}
  volumes:
    - name: file
      configMap: {name: {{ include "jangada.applyFileName" . }}}
    {{- if $tls }}
    - name: tls
      secret: {secretName: {{ quote $tls }}, defaultMode: 288}  # 0440
    {{- end }}
{{- end }}
{{- if (.Values.apply).file }}
{{- $pod := include "jangada.applyPod" . }}
# Another file gets another name, so that a Job with --yes never reads a later one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "jangada.applyFileName" . }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
data:
  cluster.yaml: {{ toJson .Values.apply.file }}
---
# With TLS it logs in with the nodes' certificate. A Job cannot be changed, so another pod gets another name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "jangada.name" . }}-apply-{{ sha256sum $pod | trunc 8 }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  backoffLimit: 10
  template:
    {{- $pod | nindent 4 }}
{{- end }}
