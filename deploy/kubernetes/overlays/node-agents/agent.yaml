apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: agent
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: agent
spec:
  selector:
    matchLabels: *labels
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 10%
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      tolerations:
      - operator: Exists
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
        # Allows ping without privileges.
        sysctls:
        - name: net.ipv4.ping_group_range
          value: 10001 10001
      # The kubelet creates the directory for root. It is on the host, so that the agent's id outlives its pod.
      initContainers:
      - name: own-data
        image: spanhouse
        command:
        - chown
        - 10001:10001
        - /var/lib/spanhouse-agent
        resources: &resources
          requests:
            cpu: 10m
            memory: 64Mi
            ephemeral-storage: 16Mi
          limits:
            cpu: 500m
            memory: 192Mi
            ephemeral-storage: 64Mi
        securityContext:
          runAsUser: 0
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
            add: [CHOWN]
        volumeMounts:
        - &data
          name: data
          mountPath: /var/lib/spanhouse-agent
      containers:
      - name: agent
        image: spanhouse
        command: [spanhouse-agent]
        envFrom:
        - configMapRef:
            name: spanhouse-agent
        env:
        - name: SPANHOUSE_AGENT_DATA_DIR
          value: /var/lib/spanhouse-agent
        - name: SPANHOUSE_AGENT_HOST_ROOT
          value: /host
        - name: SPANHOUSE_AGENT_HOST_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: SPANHOUSE_AGENT_ADDRESS
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        resources: *resources
        securityContext:
          runAsNonRoot: true
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - *data
        - name: host
          mountPath: /host
          readOnly: true
          mountPropagation: HostToContainer
      volumes:
      - name: data
        hostPath:
          path: /var/lib/spanhouse-agent
          type: DirectoryOrCreate
      - name: host
        hostPath:
          path: /
