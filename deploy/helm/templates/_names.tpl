{{/* The start of all names. A StatefulSet allows 52 characters, and a Service no dot or leading digit. */}}
{{- define "spanhouse.name" -}}
{{- $chart := .Values.nameOverride | default "spanhouse" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-" $chart) (contains $chart .Release.Name) -}}
{{- $name = .Values.fullnameOverride | default $name -}}
{{- regexReplaceAll "^([0-9])" $name "spanhouse-$1" | replace "." "-" | trunc 42 | trimSuffix "-" -}}
{{- end }}

{{/* YAML reads a tag such as 20260101 as a number, which only toJson prints without an exponent. */}}
{{- define "spanhouse.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | toJson | trimAll "\"" }}
{{- end }}

{{/* The value of the label `image-id`, by which stop.yaml finds the workloads of other images. */}}
{{- define "spanhouse.imageId" -}}
sha-{{ include "spanhouse.image" . | sha256sum | trunc 12 }}
{{- end }}

{{/* The URL at which pods of any namespace send OTLP over HTTP. */}}
{{- define "spanhouse.otlpUrl" -}}
{{ ternary "http" "https" (empty .Values.options.tls_cert) }}://{{ include "spanhouse.name" . }}-otlp.{{ .Release.Namespace }}.svc:4318
{{- end }}

{{/* These take a list of the root context and the command of a pod, such as "collector". */}}
{{- define "spanhouse.selector" -}}
app.kubernetes.io/name: spanhouse
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "spanhouse.labels" -}}
{{ include "spanhouse.selector" . }}
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}
