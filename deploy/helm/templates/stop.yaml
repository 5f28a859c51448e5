{{- if .Values.clickhouse.url }}
{{- $name := include "spanhouse.name" . }}
{{- $labels := include "spanhouse.labels" (list . "stop") }}
{{- $workloads := printf "app.kubernetes.io/name=spanhouse,app.kubernetes.io/instance=%s" .Release.Name }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $beforeJob := merge (dict "helm.sh/hook-weight" "-2") $hook | toJson }}
# One version runs on a store at a time. So before an upgrade migrates, this Job deletes the collectors and query
# services that have another image, and waits for their pods. The upgrade creates them again, with the same volumes.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-stop
  labels: {{- $labels | nindent 4 }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "-1") $hook | toJson }}
spec:
  template:
    metadata:
      labels: {{ merge (fromYaml $labels) .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}-stop
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- include "spanhouse.scheduling" . | nindent 6 }}
      containers:
      - name: kubectl
        image: {{ .Values.kubectlImage | default "registry.k8s.io/kubectl:v1.34.0" | quote }}
        command: [kubectl]
        args:
        - delete
        - statefulsets,deployments
        - --namespace={{ .Release.Namespace }}
        - --selector={{ $workloads }},app.kubernetes.io/component in (collector,query),image-id!={{ include "spanhouse.imageId" . }}
        - --cascade=foreground
        resources:
          requests: {cpu: 50m, memory: 64Mi}
          limits: {memory: 256Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-stop
  labels: {{- $labels | nindent 4 }}
  annotations: {{ $beforeJob }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-stop
  labels: {{- $labels | nindent 4 }}
  annotations: {{ $beforeJob }}
rules:
- apiGroups: [apps]
  resources: [statefulsets, deployments]
  verbs: [get, list, watch]
- apiGroups: [apps]
  resources: [statefulsets, deployments]
  resourceNames: [{{ $name }}-collector, {{ $name }}-query]
  verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-stop
  labels: {{- $labels | nindent 4 }}
  annotations: {{ $beforeJob }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-stop}
subjects:
- {kind: ServiceAccount, name: {{ $name }}-stop, namespace: {{ quote .Release.Namespace }}}
{{- end }}
