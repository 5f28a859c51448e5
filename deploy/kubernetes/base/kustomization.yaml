apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: spanhouse
labels:
- pairs:
    app.kubernetes.io/part-of: spanhouse
resources:
- namespace.yaml
- collector.yaml
- query.yaml
configMapGenerator:
# Options of collector and query service; a change restarts their pods. The password is in the secret `spanhouse-store`.
- name: spanhouse-store
  literals:
  - SPANHOUSE_STORE=http://clickhouse:8123
  - SPANHOUSE_STORE_DATABASE=spanhouse
  - SPANHOUSE_STORE_USER=spanhouse
  - SPANHOUSE_LOG_FORMAT=json
  # The address that the web UI tells applications to use. Change it with the namespace.
  - SPANHOUSE_PUBLIC_OTLP_URL=http://collector.spanhouse.svc:4318
images:
- name: spanhouse
  newTag: 0.6.0
