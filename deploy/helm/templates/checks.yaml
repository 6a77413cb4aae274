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
{{- if and (eq .Values.external.type "LoadBalancer") (not (contains "{pod}" .Values.external.host)) -}}
{{- fail "Each pod has a load balancer of its own: put {pod} into external.host, as in {pod}.log.example.com." -}}
{{- end -}}
{{- $owned := list "data_dir" "node.id" "node.pod_name" "node.rack" "cluster.seed_nodes" "cluster.founders" "cluster.join"
  "peer.advertised" "grpc.advertised" "http.advertised" -}}
{{- range $key, $_ := .Values.config -}}
{{- if or (has $key $owned) (and $.Values.external.type (eq $key "kafka.listeners")) -}}
{{- fail (printf "The chart sets %s itself: remove it from config." $key) -}}
{{- end -}}
{{- end -}}
