# An agent on each node. Apply it in addition to Spanhouse itself, or set the URL of a collector in another cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: spanhouse-agents
resources:
- namespace.yaml
- agent.yaml
configMapGenerator:
- name: spanhouse-agent
  literals:
  - SPANHOUSE_AGENT_COLLECTORS=http://collector.spanhouse.svc:4318
  - SPANHOUSE_AGENT_LOCATION=kubernetes
images:
- name: spanhouse
  newTag: 0.6.0
