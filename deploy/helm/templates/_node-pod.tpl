{{/* The template of the nodes' pods. Any change of its result restarts them. */}}

{{/* The value `affinity`, with the term that keeps the pods on different machines. */}}
{{- define "jangada.affinity" -}}
{{- $affinity := .Values.affinity | default dict | deepCopy -}}
{{- $anti := $affinity.podAntiAffinity | default dict -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "jangada.nodeLabels" . | fromYaml)) -}}
{{- $key := printf "%sDuringSchedulingIgnoredDuringExecution" .Values.spread.machines -}}
{{- if eq .Values.spread.machines "preferred" -}}
{{- $term = dict "weight" 100 "podAffinityTerm" $term -}}
{{- end -}}
{{- $_ := set $anti $key (append (get $anti $key | default list) $term) -}}
{{ set $affinity "podAntiAffinity" $anti | toYaml }}
{{- end }}

{{- define "jangada.nodePod" -}}
{{- $name := include "jangada.name" . -}}
{{- $tls := include "jangada.tlsSecret" . -}}
{{- $host := printf "$(POD_NAME).%s" (include "jangada.podDomain" .) -}}
{{- $ports := include "jangada.ports" . | fromYaml -}}
{{- $options := include "jangada.options" . | fromYaml -}}
{{- $oidcFiles := (include "jangada.oidc" . | fromYaml).sources -}}
{{- $bucket := include "jangada.objectStorage" . | fromYaml -}}
{{- $scheme := include "jangada.usesTls" (list . "http") | empty | ternary "HTTP" "HTTPS" -}}
{{- /* The kubelet has no certificate to show, so the server's own check asks then. */ -}}
{{- $byCommand := eq (get $options "tls.http_client_certificates" | toString | trim | lower) "required" -}}
{{- $check := list "/usr/bin/jangada-server" "--config" "/etc/jangada/jangada.yaml" -}}
{{- $alive := dict "httpGet" (dict "path" "/healthz" "port" "http" "scheme" $scheme) -}}
{{- $ready := dict "httpGet" (dict "path" "/readyz/node" "port" "http" "scheme" $scheme) -}}
{{- if $byCommand -}}
{{- $alive = dict "exec" (dict "command" (append $check "--check-alive")) -}}
{{- $ready = dict "exec" (dict "command" (append $check "--check-ready")) -}}
{{- end -}}
metadata:
  labels:
    {{- include "jangada.nodeLabels" . | nindent 4 }}
    {{- with .Values.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    # Nothing here depends on the number of replicas, so growing restarts no pod.
    checksum/options: {{ list (include "jangada.options" .) (pick (include "jangada.external" . | fromYaml) "type" "host" "firstNodePort") | toJson | sha256sum | quote }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- include "jangada.podSettings" . | nindent 2 }}
  serviceAccountName: {{ $name }}
  terminationGracePeriodSeconds: 60  # on SIGTERM a node hands its leaderships over
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
      labelSelector:
        matchLabels:
          {{- include "jangada.nodeLabels" . | nindent 10 }}
  affinity:
    {{- include "jangada.affinity" . | nindent 4 }}
  {{- if .Values.rack.lookupImage }}
  initContainers:
    - name: zone
      image: {{ quote .Values.rack.lookupImage }}
      command:
        - sh
        - -ec
        - kubectl get node "$MACHINE" -o 'jsonpath={.metadata.labels.topology\.kubernetes\.io/zone}' >"$ZONE_FILE"
      env:
        - name: MACHINE
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        - {name: ZONE_FILE, value: /run/jangada/zone}
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      {{- include "jangada.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - {name: zone, mountPath: /run/jangada}
        - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
  {{- end }}
  containers:
    - name: jangada
      image: {{ include "jangada.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - {name: JANGADA_SET_NODE_POD_NAME, value: $(POD_NAME)}
        - {name: JANGADA_SET_PEER_ADVERTISED, value: "{{ $host }}:{{ $ports.peer }}"}
        - {name: JANGADA_SET_GRPC_ADVERTISED, value: "{{ $host }}:{{ $ports.grpc }}"}
        - {name: JANGADA_SET_HTTP_ADVERTISED, value: "{{ $host }}:{{ $ports.http }}"}
        {{- if .Values.rack.lookupImage }}
        - {name: JANGADA_SET_NODE_RACK_FILE, value: /run/jangada/zone}
        {{- else }}
        - name: JANGADA_SET_NODE_RACK
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
        {{- end }}
        {{- if .Values.external.type }}
        - {name: JANGADA_SET_KAFKA_LISTENERS_FILE, value: /etc/jangada/$(POD_NAME).listeners}
        {{- end }}
        {{- range $bucket.env }}
        - {{ toJson . }}
        {{- end }}
        # These are for `jangada` under `kubectl exec`.
        - {name: JANGADA_BOOTSTRAP, value: "{{ $host }}:{{ $ports.grpc }}"}
        {{- if include "jangada.usesTls" (list . "grpc") }}
        - {name: JANGADA_TLS_DIR, value: /etc/jangada-tls}
        {{- end }}
        {{- range .Values.extraEnv }}
        {{- if or (kindIs "string" .value) (kindIs "invalid" .value) }}
        - {{ toJson . }}
        {{- else }}
        - {name: {{ quote .name }}, value: {{ toJson .value | quote }}}
        {{- end }}
        {{- end }}
      ports:
        - {name: peer, containerPort: {{ $ports.peer }}}
        - {name: grpc, containerPort: {{ $ports.grpc }}}
        - {name: http, containerPort: {{ $ports.http }}}
        - {name: kafka, containerPort: {{ $ports.kafka }}}
        {{- if .Values.external.type }}
        - {name: kafka-external, containerPort: 9094}
        {{- end }}
      startupProbe:  # the port opens when the store has loaded
        {{- toYaml $alive | nindent 8 }}
        periodSeconds: 2
        timeoutSeconds: 10
        failureThreshold: 900
      livenessProbe:
        {{- toYaml $alive | nindent 8 }}
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: 6
      readinessProbe:
        {{- toYaml $ready | nindent 8 }}
        periodSeconds: 2
        timeoutSeconds: 10
        failureThreshold: 3
      terminationMessagePolicy: FallbackToLogsOnError
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      {{- include "jangada.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/jangada}
        - {name: config, mountPath: /etc/jangada, readOnly: true}
        {{- if $tls }}
        - {name: tls, mountPath: /etc/jangada-tls, readOnly: true}
        {{- end }}
        {{- if .Values.console.passwordSecret }}
        - {name: console, mountPath: /etc/jangada-console, readOnly: true}
        {{- end }}
        {{- if $oidcFiles }}
        - {name: oidc, mountPath: /etc/jangada-oidc, readOnly: true}
        {{- end }}
        {{- if $bucket.sources }}
        - {name: bucket, mountPath: /etc/jangada-bucket, readOnly: true}
        {{- end }}
        {{- if .Values.rack.lookupImage }}
        - {name: zone, mountPath: /run/jangada, readOnly: true}
        {{- end }}
  volumes:
    - name: config
      configMap: {name: {{ $name }}}
    {{- if $tls }}
    - name: tls
      secret: {secretName: {{ quote $tls }}, defaultMode: 288}  # 0440
    {{- end }}
    {{- with .Values.console.passwordSecret }}
    - name: console
      secret: {secretName: {{ quote . }}, defaultMode: 288}
    {{- end }}
    {{- with $oidcFiles }}
    - name: oidc
      projected:
        defaultMode: 288
        sources:
          {{- toYaml . | nindent 10 }}
    {{- end }}
    {{- with $bucket.sources }}
    - name: bucket
      projected:
        defaultMode: 288
        sources:
          {{- toYaml . | nindent 10 }}
    {{- end }}
    {{- if .Values.rack.lookupImage }}
    - name: zone
      emptyDir: {}
    - name: token  # only the init container has it
      projected:
        sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt}
          - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
    {{- end }}
{{- end }}
