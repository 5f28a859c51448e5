# A StatefulSet, because each collector needs a volume for its WAL: acknowledged data waits there while ClickHouse is
# unavailable or the pod moves. Any replica accepts any request.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: collector
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: collector
spec:
  replicas: 1
  serviceName: collector-pods
  podManagementPolicy: Parallel
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      # Kubernetes would set variables such as SPANHOUSE_PORT, which look like options.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: collector
        image: spanhouse
        args: [collector]
        envFrom:
        - configMapRef:
            name: spanhouse-store
        env:
        - name: SPANHOUSE_STORE_PASSWORD
          valueFrom:
            secretKeyRef:
              name: spanhouse-store
              key: password
        # Without this key in the secret, users must sign in.
        - name: SPANHOUSE_ACCESS
          valueFrom:
            secretKeyRef:
              name: spanhouse-store
              key: access
              optional: true
        # Above this limit, requests are rejected as retryable. Leaves free space on the volume of 20Gi.
        - name: SPANHOUSE_LOG_QUOTA
          value: 16GiB
        ports:
        - name: otlp-grpc
          containerPort: 4317
        - name: otlp-http
          containerPort: 4318
        - name: http
          containerPort: 8080
        startupProbe:
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 2
          failureThreshold: 900  # the collector first recovers its WAL, which can have the size of the quota
        livenessProbe:
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 10
          timeoutSeconds: 5
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 5
          timeoutSeconds: 3
        lifecycle:
          # The process must still answer while its endpoints are removed.
          preStop:
            sleep:
              seconds: 5
        resources:
          requests:
            cpu: 500m
            memory: 512Mi
            ephemeral-storage: 64Mi
          limits:
            cpu: "2"
            memory: 1Gi
            ephemeral-storage: 640Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: log
          mountPath: /var/lib/spanhouse
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: tmp
        emptyDir:
          sizeLimit: 512Mi  # holds two copies of privacy_geo_file during a reload
  volumeClaimTemplates:
  - metadata:
      name: log
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 20Gi
---
# Receives OTLP from applications.
apiVersion: v1
kind: Service
metadata:
  name: collector
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: collector
spec:
  selector: *labels
  ports:
  - name: otlp-grpc
    port: 4317
    targetPort: otlp-grpc
    appProtocol: kubernetes.io/h2c
  - name: otlp-http
    port: 4318
    targetPort: otlp-http
    appProtocol: http
---
# DNS names of the pods, for client-side load balancing over gRPC and for scraping /metrics.
apiVersion: v1
kind: Service
metadata:
  name: collector-pods
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: collector
spec:
  clusterIP: None
  selector: *labels
  ports:
  - name: otlp-grpc
    port: 4317
    targetPort: otlp-grpc
    appProtocol: kubernetes.io/h2c
  - name: http
    port: 8080
    targetPort: http
    appProtocol: http
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: collector
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: collector
spec:
  maxUnavailable: 1
  selector:
    matchLabels: *labels
