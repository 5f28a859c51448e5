{{/* The default size limit of the embedded engine. The rest of the volume is for merges and the WAL. */}}
{{- define "spanhouse.sizeLimit" -}}
{{- if .Values.persistence.existingClaim -}}
60%
{{- else -}}
{{- $size := .Values.persistence.size }}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 "Pi" 0x4000000000000 }}
{{- $bytes := mulf (regexFind "[0-9.]+" $size) (get $units (regexFind "[A-Z]i?" $size)) }}
{{- divf (mulf $bytes 0.6) 0x100000 | int64 }}MiB
{{- end }}
{{- end }}

{{/* The variables of a pod. Takes a list of the root context and the command. */}}
{{- define "spanhouse.env" -}}
{{- $root := first . }}{{ $command := last . }}{{ $values := $root.Values }}{{ $env := dict }}
{{- range $name, $value := $values.options }}
  {{- if has $name (list "store" "store_database" "store_user" "store_password") }}
    {{- fail (printf "options.%s cannot be set: use the values in `clickhouse`" $name) }}
  {{- else if has $name (list "http" "otlp_grpc" "otlp_http") }}
    {{- fail (printf "options.%s cannot be set: the services of the chart depend on it; for IPv6, set `ipv6: true`" $name) }}
  {{- else if eq $name "data_dir" }}
    {{- fail (printf "options.%s cannot be set: the volumes of the chart depend on it" $name) }}
  {{- end }}
  {{- /* The migration runs before the upgrade, when files that other options name may not exist yet. */}}
  {{- if and (not (kindIs "invalid" $value)) (or (ne $command "migrate") (regexMatch "^(store|retention)_" $name)) }}
    {{- $_ := set $env (print "SPANHOUSE_" (upper $name)) (ternary $value (toJson $value) (kindIs "string" $value)) }}
  {{- end }}
{{- end }}
{{- if $values.ipv6 }}
  {{- $env = merge $env (dict "SPANHOUSE_HTTP" "[::]:8080" "SPANHOUSE_OTLP_GRPC" "[::]:4317" "SPANHOUSE_OTLP_HTTP" "[::]:4318") }}
{{- end }}
{{- with $values.clickhouse }}{{ if .url }}
  {{- $env = merge $env (dict "SPANHOUSE_STORE" .url "SPANHOUSE_STORE_DATABASE" .database "SPANHOUSE_STORE_USER" .user) }}
{{- else if .passwordSecret }}
  {{- fail "clickhouse.passwordSecret is set, but clickhouse.url is not" }}
{{- end }}{{ end }}
{{- if has $command (list "up" "query") }}
  {{- $env = merge $env (dict "SPANHOUSE_PUBLIC_OTLP_URL" (include "spanhouse.otlpUrl" $root)) }}
{{- end }}
{{- /* The server ignores this option for a volume that has run without it, so an upgrade deletes no data. */}}
{{- if eq $command "up" }}
  {{- $env = merge $env (dict "SPANHOUSE_DEFAULT_MAX_DATA_SIZE" (include "spanhouse.sizeLimit" $root)) }}
{{- end }}
{{- /* Metrics share the headers of traces, which are not meant for this release if those go elsewhere. */}}
{{- if and (eq $command "query") (empty $values.options.self_tracing_endpoint) }}
  {{- $scheme := ternary "http" "https" (empty $values.options.tls_cert) }}
  {{- $collectors := printf "%s://%s-otlp:4318" $scheme (include "spanhouse.name" $root) }}
  {{- $env = merge $env (dict "SPANHOUSE_SELF_TRACING_ENDPOINT" $collectors "SPANHOUSE_SELF_METRICS_ENDPOINT" $collectors) }}
  {{- $_ := set $env "OTEL_EXPORTER_OTLP_HEADERS" "x-scope-orgid=_spanhouse" }}
{{- end }}
{{- range $values.extraEnv }}{{ $_ := unset $env .name }}{{ end }}
{{- range $name, $value := $env }}
- name: {{ $name }}
  value: {{ quote $value }}
{{- end }}
{{- with $values.clickhouse.passwordSecret }}
- name: SPANHOUSE_STORE_PASSWORD
  valueFrom:
    secretKeyRef: {name: {{ quote . }}, key: {{ quote $values.clickhouse.passwordKey }}}
{{- end }}
{{- with $values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The fields of a pod that say where it can run. */}}
{{- define "spanhouse.scheduling" -}}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The template of a pod. Takes a list of the root context, the resources and the command. */}}
{{- define "spanhouse.pod" -}}
{{- $root := first . }}{{ $command := last . }}{{ $values := $root.Values }}
{{- $collects := has $command (list "up" "collector") }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $values.options.tls_cert) -}}
metadata:
  labels: {{ merge (include "spanhouse.labels" . | fromYaml) $values.podLabels | toJson }}
  annotations: {{ toJson $values.podAnnotations }}
spec:
  restartPolicy: {{ ternary "Never" "Always" (eq $command "migrate") }}
  {{- $account := $values.serviceAccount | default dict }}
  {{- /* The migration runs before the upgrade that may create the account. */}}
  {{- if and (or $account.create $account.name) (not (and $account.create (eq $command "migrate"))) }}
  serviceAccountName: {{ $account.name | default (include "spanhouse.name" $root) | quote }}
  {{- end }}
  automountServiceAccountToken: {{ $account.automount | default false }}
  # Kubernetes would set variables such as SPANHOUSE_PORT, which look like options.
  enableServiceLinks: false
  securityContext: {{ toJson $values.podSecurityContext }}
  {{- include "spanhouse.scheduling" $root | nindent 2 }}
  containers:
  - name: spanhouse
    image: {{ include "spanhouse.image" $root | quote }}
    imagePullPolicy: {{ $values.image.pullPolicy }}
    args: [{{ $command }}]
    env:
    {{- include "spanhouse.env" . | trim | nindent 4 }}
    {{- if ne $command "migrate" }}
    ports:
    - {name: http, containerPort: 8080}
    {{- if $collects }}
    - {name: otlp-grpc, containerPort: 4317}
    - {name: otlp-http, containerPort: 4318}
    {{- end }}
    startupProbe:
      httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
      periodSeconds: 2
      failureThreshold: 900  # a start can migrate the store and recover a large WAL
    livenessProbe:
      httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
      timeoutSeconds: 5
    readinessProbe:
      httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
      periodSeconds: 5
      timeoutSeconds: 3
    lifecycle:
      # The process must still answer while its endpoints are removed.
      preStop:
        sleep: {seconds: 5}
    {{- end }}
    resources: {{ index . 1 | toJson }}
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
    volumeMounts:
    - {name: tmp, mountPath: /tmp}
    - {name: files, mountPath: /etc/spanhouse, readOnly: true}
    {{- if $collects }}
    - {name: data, mountPath: /var/lib/spanhouse}
    {{- end }}
    {{- range $values.extraVolumeMounts }}
    - {{ toJson . }}
    {{- end }}
  volumes:
  - {name: tmp, emptyDir: {}}
  - name: files
    secret: {secretName: {{ include "spanhouse.name" $root }}-files}
  {{- if and $collects $values.persistence.existingClaim }}
  - name: data
    persistentVolumeClaim: {claimName: {{ quote $values.persistence.existingClaim }}}
  {{- end }}
  {{- range $values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
