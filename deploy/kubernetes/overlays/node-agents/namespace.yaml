# Agents have their own namespace, because the other Pod Security Standards forbid directories of the host.
apiVersion: v1
kind: Namespace
metadata:
  name: spanhouse-agents
  labels:
    pod-security.kubernetes.io/enforce: privileged
