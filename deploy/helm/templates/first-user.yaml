{{- define "jangada.firstUserPod" -}}
metadata:
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
    app.kubernetes.io/component: first-user
spec:
  {{- include "jangada.podSettings" . | nindent 2 }}
  {{- with (.Values.affinity).nodeAffinity }}
  affinity: {nodeAffinity: {{ toJson . }}}
  {{- end }}
  restartPolicy: OnFailure
  containers:
    - name: first-user
      image: {{ include "jangada.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command:
        - /usr/bin/jangada
        - --bootstrap={{ include "jangada.serviceHost" . }}:7092
        - --tls-dir=/etc/jangada-tls
        - --timeout=2m
        - user
        - create
        - {{ quote .Values.firstUser.name }}
        - --if-not-exists
        - --new-password-file=/etc/jangada-user/password
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 256Mi}
      {{- include "jangada.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - {name: tls, mountPath: /etc/jangada-tls, readOnly: true}
        - {name: user, mountPath: /etc/jangada-user, readOnly: true}
  volumes:
    - name: tls
      secret: {secretName: {{ include "jangada.tlsSecret" . | quote }}, defaultMode: 288}  # 0440
    - name: user
      secret: {secretName: {{ quote .Values.firstUser.passwordSecret }}, defaultMode: 288}
{{- end }}
{{- if .Values.firstUser.passwordSecret }}
{{- $pod := include "jangada.firstUserPod" . }}
# It logs in with the nodes' certificate. A Job cannot be changed, so another pod gets another name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "jangada.name" . }}-first-user-{{ sha256sum $pod | trunc 8 }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  backoffLimit: 20
  template:
    {{- $pod | nindent 4 }}
{{- end }}
