# The base with a ClickHouse cluster: three Keepers, and two shards with two replicas each.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: spanhouse
labels:
- pairs:
    app.kubernetes.io/part-of: spanhouse
resources:
- ../../base
- ../../clickhouse-logging
- keeper.yaml
- clickhouse.yaml
- shards/01
- shards/02
- migrate.yaml
replicas:
- name: collector
  count: 3
- name: query
  count: 2
patches:
- path: spreading.yaml
configMapGenerator:
- name: spanhouse-store
  behavior: merge
  literals:
  - SPANHOUSE_STORE_REPLICATED=true
  # One second for each collector, so that a table gets about one part per second. See docs/operate/sizing.md.
  - SPANHOUSE_SEGMENT_AGE=3s
  # Senders reconnect, so that a new or restarted collector gets its share.
  - SPANHOUSE_GRPC_MAX_CONNECTION_AGE=5m
- name: keeper
  files:
  - config/keeper.xml
- name: clickhouse
  files:
  - config/server.xml
  - config/users.xml
  - config/ready.sh
images:
- name: spanhouse
  newTag: 0.6.0
- name: docker.io/clickhouse/clickhouse-server
  newTag: "26.12"
- name: docker.io/clickhouse/clickhouse-keeper
  newTag: "26.12"
