{{- if .Values.clickhouse.url }}
{{- $pod := list . .Values.query.resources "query" }}
# The pods restart until a collector has created the tables.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "spanhouse.name" . }}-query
  labels: {{- include "spanhouse.labels" $pod | nindent 4 }}
    image-id: {{ include "spanhouse.imageId" . }}
spec:
  replicas: {{ .Values.query.replicas }}
  selector:
    matchLabels: {{- include "spanhouse.selector" $pod | nindent 6 }}
  template: {{- include "spanhouse.pod" $pod | nindent 4 }}
{{- end }}
