{{- /*
Guards in the API server, for what _rollout.tpl cannot see. The first refuses a change that would begin a rollout while a
pod is down, whichever tool makes it. The second pauses a rollout during which a pod fails.
*/ -}}
{{- if .Values.rollout.admissionPolicy }}
{{- $name := include "jangada.name" . }}
{{- $policy := printf "%s.%s.rollout" .Release.Namespace $name }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], resourceNames: [{{ quote $name }}], operations: [UPDATE]}
  variables:
    - name: down
      expression: oldObject.spec.replicas - oldObject.status.?readyReplicas.orValue(0)
    - name: updated
      expression: oldObject.status.?updatedReplicas.orValue(0)
    - name: restarts
      expression: >-
        object.spec.updateStrategy.type == 'RollingUpdate' && (object.spec.template != oldObject.spec.template
        || oldObject.spec.updateStrategy.type == 'OnDelete' && variables.updated < oldObject.spec.replicas)
    # A rollout has stopped at its first pod, as with a wrong image. The correction replaces that pod first.
    - name: stoppedAtFirstPod
      expression: >-
        variables.down == 1 && variables.updated == 1 && oldObject.spec.updateStrategy.type == 'RollingUpdate'
        && oldObject.spec.updateStrategy.?rollingUpdate.?partition.orValue(0) == 0
    - name: unguarded
      expression: object.metadata.?annotations[?'jangada/rollout'].orValue('') == 'unguarded'
  validations:
    - expression: >-
        variables.down <= 0 || !variables.restarts || oldObject.spec.replicas == 1 || variables.stoppedAtFirstPod
        || variables.unguarded
      message: >-
        A pod of {{ $name }} is not ready, and this change would stop another. Repeat it when all pods are ready.
        If it mends that pod, apply it with the chart's value rollout.strategy=OnDelete and delete the pod.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- if ne (.Values.rollout.strategy | toString) "RollingUpdate" }}
{{- $policy = printf "%s.%s.restart" .Release.Namespace $name }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore  # a fault of this policy must not keep a pod from being deleted
  paramKind: {apiVersion: v1, kind: Pod}  # it is evaluated once for each pod of the cluster
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    objectSelector:
      matchLabels:
        {{- include "jangada.nodeLabels" . | nindent 8 }}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE]}
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username in ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
  variables:
    - name: ready
      expression: >-
        [oldObject, params].map(pod, !has(pod.metadata.deletionTimestamp)
        && pod.status.?conditions.orValue([]).exists(one, one.type == 'Ready' && one.status == 'True'))
    - name: shrinking
      expression: >-
        [oldObject, params].exists(pod, int(pod.metadata.name.substring({{ add1 (len $name) }})) >= {{ .Values.replicas }})
  validations:
    - expression: variables.shrinking || !variables.ready[0] || variables.ready[1]
      messageExpression: "'The rollout waits until ' + params.metadata.name + ' is ready.'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
  paramRef:
    namespace: {{ quote .Release.Namespace }}
    selector:
      matchLabels:
        {{- include "jangada.nodeLabels" . | nindent 8 }}
    parameterNotFoundAction: Allow
{{- end }}
{{- end }}
