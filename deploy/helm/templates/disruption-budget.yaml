apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "jangada.name" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1  # any two nodes may be the majority of a partition
  selector:
    matchLabels:
      {{- include "jangada.nodeLabels" . | nindent 6 }}
