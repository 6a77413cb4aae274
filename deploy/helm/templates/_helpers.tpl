{{/* Short enough for the longest suffix, and for the labels that a StatefulSet derives from it. */}}
{{- define "jangada.name" -}}
{{- $name := contains "jangada" .Release.Name | ternary .Release.Name (printf "%s-jangada" .Release.Name) -}}
{{- if gt (len $name) 40 -}}
{{- printf "%s-%s" (trunc 33 $name | trimSuffix "-") (sha256sum $name | trunc 6) -}}
{{- else -}}
{{- $name -}}
{{- end -}}
{{- end }}

{{/* The domain in which each pod has its name. */}}
{{- define "jangada.podDomain" -}}
{{ include "jangada.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "jangada.serviceHost" -}}
{{ include "jangada.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "jangada.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* Empty without TLS. */}}
{{- define "jangada.tlsSecret" -}}
{{- if .Values.tls.secret -}}
{{ .Values.tls.secret }}
{{- else if .Values.tls.issuerRef -}}
{{ include "jangada.name" . }}-tls
{{- end -}}
{{- end }}

{{- define "jangada.labels" -}}
app.kubernetes.io/name: jangada
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "jangada.nodeLabels" -}}
{{ include "jangada.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The options that all nodes share, but for the list of seed nodes. */}}
{{- define "jangada.options" -}}
{{- $options := dict
  "data_dir" "/var/lib/jangada"
  "peer.listen" "0.0.0.0:6092"
  "grpc.listen" "0.0.0.0:7092"
  "http.listen" "0.0.0.0:8092"
  "kafka.listen" "0.0.0.0:9092"
  "allow_anonymous" .Values.allowAnonymous
  "cluster.admit_new_nodes" .Values.admitNewNodes
  "cluster.replace_lost_disks" .Values.replaceLostDisks -}}
{{- if include "jangada.tlsSecret" . -}}
{{- $_ := set $options "tls.dir" "/etc/jangada-tls" -}}
{{- end -}}
{{- if not .Values.allowAnonymous -}}
{{- $_ := set $options "security.authentication" true -}}
{{- $_ := set $options "security.acls" true -}}
{{- end -}}
{{- if .Values.firstUser.passwordSecret -}}
{{- $_ := set $options "security.super_users" (printf "User:%s" .Values.firstUser.name) -}}
{{- end -}}
{{- if .Values.console.passwordSecret -}}
{{- $_ := set $options "console.password_file" "/etc/jangada-console/password" -}}
{{- end -}}
{{- if .Values.external.type -}}
{{- $_ := set $options "status.external_listeners" "EXTERNAL" -}}
{{- end -}}
{{- range $key, $value := .Values.config -}}
{{- $_ := set $options $key $value -}}
{{- end -}}
{{ toYaml $options }}
{{- end }}

{{/* What the pods of the nodes and of the Job share. */}}
{{- define "jangada.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
dnsConfig:
  options:
    - {name: ndots, value: "2"}  # the nodes' names are complete, and need no search domain
securityContext:
  {{- $defaults := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- mergeOverwrite $defaults (.Values.podSecurityContext | default dict) | toYaml | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "jangada.containerSecurity" -}}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}
