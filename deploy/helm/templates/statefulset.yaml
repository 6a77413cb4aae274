{{- $name := include "jangada.name" . -}}
{{- $pod := include "jangada.nodePod" . -}}
{{- $strategy := .Values.rollout.strategy | default "auto" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ sha256sum $pod | quote }}
    {{- if eq $strategy "RollingUpdate" }}
    jangada/rollout: unguarded  # the admission policy lets it pass
    {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel  # no node is ready without the others
  updateStrategy: {type: {{ or (eq $strategy "OnDelete") (include "jangada.heldBy" . | empty | not) | ternary "OnDelete" "RollingUpdate" }}}
  minReadySeconds: 10  # in which a pod's leaderships return, and clients learn its address
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "jangada.nodeLabels" . | nindent 6 }}
  template:
    {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
