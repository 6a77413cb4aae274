{{- $name := include "jangada.name" . -}}
{{- $tls := include "jangada.tlsSecret" . -}}
{{- $host := printf "$(POD_NAME).%s" (include "jangada.podDomain" .) -}}
{{- $httpMode := get .Values.config "tls.http_mode" | toString -}}
{{- $scheme := and (ne $tls "") (ne $httpMode "off") | ternary "HTTPS" "HTTP" -}}
{{- /* The kubelet has no certificate to show, so the server's own check asks then. */ -}}
{{- $byCommand := eq (get .Values.config "tls.http_client_certificates" | toString) "required" -}}
{{- $check := list "/usr/bin/jangada-server" "--config" "/etc/jangada/jangada.yaml" -}}
{{- $alive := dict "httpGet" (dict "path" "/healthz" "port" "http" "scheme" $scheme) -}}
{{- $ready := dict "httpGet" (dict "path" "/readyz/node" "port" "http" "scheme" $scheme) -}}
{{- if $byCommand -}}
{{- $alive = dict "exec" (dict "command" (append $check "--check-alive")) -}}
{{- $ready = dict "exec" (dict "command" (append $check "--check-ready")) -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel  # no node is ready without the others
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10  # in which a pod's leaderships return, and clients learn its address
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "jangada.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "jangada.nodeLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        # Nothing here depends on the number of replicas, so growing restarts no pod.
        checksum/options: {{ list (include "jangada.options" .) (pick .Values.external "type" "host" "firstNodePort") | toJson | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "jangada.podSettings" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: 60  # on SIGTERM a node hands its leaderships over
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels:
              {{- include "jangada.nodeLabels" . | nindent 14 }}
      affinity:
        podAntiAffinity:
          {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "jangada.nodeLabels" . | fromYaml)) }}
          {{- if eq .Values.spread.machines "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            {{- list $apart | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- list (dict "weight" 100 "podAffinityTerm" $apart) | toYaml | nindent 12 }}
          {{- end }}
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
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "jangada.containerSecurity" . | nindent 10 }}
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
            - {name: JANGADA_SET_PEER_ADVERTISED, value: "{{ $host }}:6092"}
            - {name: JANGADA_SET_GRPC_ADVERTISED, value: "{{ $host }}:7092"}
            - {name: JANGADA_SET_HTTP_ADVERTISED, value: "{{ $host }}:8092"}
            {{- if .Values.rack.lookupImage }}
            - {name: JANGADA_SET_NODE_RACK_FILE, value: /run/jangada/zone}
            {{- else }}
            - name: JANGADA_SET_NODE_RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
            {{- if .Values.external.type }}
            - {name: JANGADA_SET_KAFKA_LISTENERS_FILE, value: /etc/jangada/$(POD_NAME).listeners}
            {{- end }}
            # These are for `jangada` under `kubectl exec`.
            - {name: JANGADA_BOOTSTRAP, value: "{{ $host }}:7092"}
            {{- if $tls }}
            - {name: JANGADA_TLS_DIR, value: /etc/jangada-tls}
            {{- end }}
          ports:
            - {name: peer, containerPort: 6092}
            - {name: grpc, containerPort: 7092}
            - {name: http, containerPort: 8092}
            - {name: kafka, containerPort: 9092}
            {{- if .Values.external.type }}
            - {name: kafka-external, containerPort: 9094}
            {{- end }}
          startupProbe:  # the port opens when the store has loaded
            {{- toYaml $alive | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 900
          livenessProbe:
            {{- toYaml $alive | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            {{- toYaml $ready | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "jangada.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/jangada}
            - {name: config, mountPath: /etc/jangada, readOnly: true}
            {{- if $tls }}
            - {name: tls, mountPath: /etc/jangada-tls, readOnly: true}
            {{- end }}
            {{- if .Values.console.passwordSecret }}
            - {name: console, mountPath: /etc/jangada-console, readOnly: true}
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
