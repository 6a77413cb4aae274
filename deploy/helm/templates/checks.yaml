{{- /* Mistakes that span several values, which the schema could not explain. This file renders nothing. */ -}}
{{- $tls := include "jangada.tlsSecret" . -}}
{{- if not (or $tls .Values.allowAnonymous) -}}
{{- fail "Set tls.secret or tls.issuerRef for a closed cluster, or allowAnonymous=true on a network that you trust." -}}
{{- end -}}
{{- if and .Values.firstUser.passwordSecret (or .Values.allowAnonymous (not $tls)) -}}
{{- fail "firstUser needs a closed cluster: set tls.secret or tls.issuerRef, and leave allowAnonymous off." -}}
{{- end -}}
{{- if and .Values.external.type (not .Values.external.host) -}}
{{- fail "Set external.host to the name by which clients outside reach a pod's Service." -}}
{{- end -}}
{{- if and (eq .Values.external.type "LoadBalancer") (not (contains "{pod}" (include "jangada.external" . | fromYaml).host)) -}}
{{- fail "Each pod has a load balancer of its own: put {pod} into external.host, or __pod__ with --set, as in __pod__.log.example.com." -}}
{{- end -}}
{{- $owned := list "data_dir" "node.id" "node.pod_name" "node.rack" "cluster.seed_nodes" "cluster.founders" "cluster.join"
  "peer.advertised" "grpc.advertised" "http.advertised" -}}
{{- range $key, $_ := include "jangada.config" . | fromYaml -}}
{{- if or (has $key $owned) (and $.Values.external.type (eq $key "kafka.listeners")) -}}
{{- fail (printf "The chart sets %s itself: remove it from config." $key) -}}
{{- end -}}
{{- end -}}
{{- /* A variable overrides the file, so the probes and the Services would not follow it. */ -}}
{{- $followed := list "peer.listen" "grpc.listen" "http.listen" "kafka.listen" "kafka.listeners" "tls.mode" "tls.grpc_mode"
  "tls.http_mode" "tls.http_client_certificates" "security.super_users" -}}
{{- range $variable := .Values.extraEnv -}}
{{- if has $variable.name (list "POD_NAME" "JANGADA_BOOTSTRAP") -}}
{{- fail (printf "The chart sets %s itself: remove it from extraEnv." $variable.name) -}}
{{- end -}}
{{- range $key := concat $owned $followed -}}
{{- if eq (trimSuffix "_FILE" $variable.name) (printf "JANGADA_SET_%s" (replace "." "_" $key | upper)) -}}
{{- if has $key $owned -}}
{{- fail (printf "The chart sets %s itself: remove %s from extraEnv." $key $variable.name) -}}
{{- end -}}
{{- fail (printf "The chart must know %s: set it in config, and remove %s from extraEnv." $key $variable.name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- /* The nodes would not start, so an upgrade must fail before it replaces a pod. */ -}}
{{- $options := include "jangada.options" . | fromYaml -}}
{{- $authenticates := has (get $options "security.authentication" | toString | trim | lower) (list "true" "yes" "on") -}}
{{- $chosen := hasKey $options "security.acls" -}}
{{- range .Values.extraEnv -}}
{{- $chosen = or $chosen (eq (trimSuffix "_FILE" .name) "JANGADA_SET_SECURITY_ACLS") -}}
{{- end -}}
{{- if and $authenticates (not $chosen) -}}
{{- fail "config has security.authentication: add security.acls. With true, clients may do only what an ACL allows. With false they may do everything, as in a release that has run without it." -}}
{{- end -}}
{{- if not (or (kindIs "string" .Values.image.tag) (kindIs "invalid" .Values.image.tag)) -}}
{{- fail "image.tag was read as a number, which may drop digits: put it in quotes, or use --set-string." -}}
{{- end -}}
{{- if and .Values.prometheusRule.enabled (not .Values.serviceMonitor.enabled) -}}
{{- fail "The rules of prometheusRule ask for the labels that the chart's ServiceMonitor gives: set serviceMonitor.enabled=true." -}}
{{- end -}}
{{- include "jangada.checkOidc" . -}}
{{- include "jangada.checkObjectStorage" . -}}
