{{/* The server's options, and what the other templates must know of them. */}}

{{/* The value `config` as YAML, with dots in place of levels and with the words that YAML took for booleans. */}}
{{- define "jangada.config" -}}
{{- $pairs := list -}}
{{- range $key, $value := .Values.config -}}
  {{- if kindIs "map" $value -}}
    {{- range $inner, $one := $value -}}
      {{- $pairs = append $pairs (list (printf "%s.%s" $key $inner) $one) -}}
    {{- end -}}
  {{- else -}}
    {{- $pairs = append $pairs (list $key $value) -}}
  {{- end -}}
{{- end -}}
{{- $config := dict -}}
{{- range $pairs -}}
  {{- $key := first . -}}
  {{- $value := last . -}}
  {{- if and (regexMatch "^tls\\.(\\w+_)?mode$" $key) (kindIs "bool" $value) -}}
    {{- if $value -}}
      {{- fail (printf "config: %s is off, transition or required. Write required to turn TLS on." $key) -}}
    {{- end -}}
    {{- $value = "off" -}}
  {{- end -}}
  {{- if kindIs "map" $value -}}
    {{- fail (printf "config: %s needs a value or a list; the server's options have two levels at most." $key) -}}
  {{- else if not (kindIs "invalid" $value) -}}
    {{- if hasKey $config $key -}}
      {{- fail (printf "config has %s twice, nested and with a dot: remove one. With --set, the dot is written `\\.`." $key) -}}
    {{- end -}}
    {{- $_ := set $config $key $value -}}
  {{- end -}}
{{- end -}}
{{ toYaml $config }}
{{- end }}

{{/* Takes the options, the key of a list of names, and a name. Adds the name to the list, unless that has it. */}}
{{- define "jangada.addName" -}}
{{- $options := index . 0 -}}
{{- $key := index . 1 -}}
{{- $name := index . 2 -}}
{{- $names := get $options $key | default list | join ";" -}}
{{- if not (has $name (regexSplit "\\s*[;\\n]\\s*" (trim $names) -1)) -}}
{{- $_ := set $options $key (list $name $names | compact | join ";") -}}
{{- end -}}
{{- end }}

{{/* The options that all nodes share, but for the list of seed nodes. */}}
{{- define "jangada.options" -}}
{{- $options := dict
  "data_dir" "/var/lib/jangada"
  "peer.listen" "[::]:6092"
  "grpc.listen" "[::]:7092"
  "http.listen" "[::]:8092"
  "kafka.listen" "[::]:9092"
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
{{- if .Values.console.passwordSecret -}}
{{- $_ := set $options "console.password_file" "/etc/jangada-console/password" -}}
{{- end -}}
{{- range $key, $value := (include "jangada.oidc" . | fromYaml).options -}}
{{- $_ := set $options $key $value -}}
{{- end -}}
{{- range $key, $value := (include "jangada.objectStorage" . | fromYaml).options -}}
{{- $_ := set $options $key $value -}}
{{- end -}}
{{- range $key, $value := include "jangada.config" . | fromYaml -}}
{{- $_ := set $options $key $value -}}
{{- end -}}
{{- if .Values.firstUser.passwordSecret -}}
{{- include "jangada.addName" (list $options "security.super_users" (printf "User:%s" .Values.firstUser.name)) -}}
{{- end -}}
{{- if .Values.external.type -}}
{{- include "jangada.addName" (list $options "status.external_listeners" "EXTERNAL") -}}
{{- end -}}
{{ toYaml $options }}
{{- end }}

{{/* The ports at which a pod listens, as YAML: peer, grpc, http and kafka. */}}
{{- define "jangada.ports" -}}
{{- $options := include "jangada.options" . | fromYaml -}}
{{- range list "peer" "grpc" "http" "kafka" }}
{{- $port := get $options (printf "%s.listen" .) | toString | trim | regexFind ":[0-9]+$" | trimPrefix ":" }}
{{ . }}: {{ required (printf "config: write %s.listen as host:port, such as 0.0.0.0:9092." .) $port | quote }}
{{- end }}
{{- end }}

{{/* Takes the context and "peer", "grpc", "http" or "kafka". Empty if that port speaks no TLS. */}}
{{- define "jangada.usesTls" -}}
{{- $options := include "jangada.options" (first .) | fromYaml -}}
{{- $mode := get $options (printf "tls.%s_mode" (last .)) | default "auto" | toString | trim | lower -}}
{{- if eq $mode "auto" -}}
{{- $mode = get $options "tls.mode" | toString | trim | lower -}}
{{- end -}}
{{- $protocol := get $options (printf "%s.protocol" (last .)) | default "auto" | toString | trim | lower -}}
{{- if ne $protocol "auto" -}}
{{- $mode = hasSuffix "ssl" $protocol | ternary "required" "off" -}}
{{- end -}}
{{- if and (include "jangada.tlsSecret" (first .)) (ne $mode "off") -}}
true
{{- end -}}
{{- end }}

{{/* Takes the same, and continues a Service's port. A mesh or a gateway would take "grpc" and "http" for plaintext. */}}
{{- define "jangada.appProtocol" -}}
{{- if include "jangada.usesTls" . -}}
, appProtocol: {{ eq (last .) "http" | ternary "https" "tls" }}
{{- end -}}
{{- end }}
