{{- $name := include "spanhouse.name" . }}
{{- $isEmbedded := empty .Values.clickhouse.url }}
{{- if and $isEmbedded (gt (int .Values.collector.replicas) 1) }}
  {{- fail "several collectors need clickhouse.url: only one process can open the embedded engine" }}
{{- else if and .Values.persistence.existingClaim (gt (int .Values.collector.replicas) 1) }}
  {{- fail "several collectors cannot share persistence.existingClaim: each needs its own volume" }}
{{- end }}
{{- $pod := ternary (list . .Values.embedded.resources "up") (list . .Values.collector.resources "collector") $isEmbedded }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}{{ if not $isEmbedded }}-collector{{ end }}
  labels: {{- include "spanhouse.labels" $pod | nindent 4 }}
    image-id: {{ include "spanhouse.imageId" . }}
spec:
  replicas: {{ .Values.collector.replicas }}
  serviceName: {{ $name }}-pods
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "spanhouse.selector" $pod | nindent 6 }}
  template: {{- include "spanhouse.pod" $pod | nindent 4 }}
  {{- if not .Values.persistence.existingClaim }}
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .Values.persistence.storageClass }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests:
          storage: {{ quote .Values.persistence.size }}
  {{- end }}
