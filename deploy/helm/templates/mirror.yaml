{{- if .Values.mirror.sourceSecret }}
{{- $tls := include "jangada.tlsSecret" . }}
# `jangada mirror run`. It keeps no state, and two of it do no harm. With TLS it logs in with the nodes' certificate.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "jangada.name" . }}-mirror
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "jangada.mirrorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "jangada.mirrorLabels" . | nindent 8 }}
    spec:
      {{- include "jangada.podSettings" . | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      containers:
        - name: mirror
          image: {{ include "jangada.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - /usr/bin/jangada
            - --bootstrap={{ include "jangada.serviceHost" . }}:7092
            {{- if $tls }}
            - --tls-dir=/etc/jangada-tls
            {{- end }}
            - mirror
            - run
            - --source=/etc/jangada-source/source.properties
            - {{ printf "--topics=%s" (.Values.mirror.topics | default ".*") | quote }}
            {{- with .Values.mirror.exclude }}
            - {{ printf "--exclude=%s" . | quote }}
            {{- end }}
            - {{ printf "--groups=%s" (hasKey .Values.mirror "groups" | ternary .Values.mirror.groups ".*") | quote }}
          {{- with .Values.mirror.resources }}
          resources: {{ toJson . }}
          {{- end }}
          {{- include "jangada.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: source, mountPath: /etc/jangada-source, readOnly: true}
            {{- if $tls }}
            - {name: tls, mountPath: /etc/jangada-tls, readOnly: true}
            {{- end }}
      volumes:
        - name: source
          secret: {secretName: {{ quote .Values.mirror.sourceSecret }}, defaultMode: 288}  # 0440
        {{- if $tls }}
        - name: tls
          secret: {secretName: {{ quote $tls }}, defaultMode: 288}
        {{- end }}
{{- end }}
