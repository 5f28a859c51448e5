# Stateless. The pods restart until a collector has created the tables.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: query
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: query
spec:
  replicas: 2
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
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: *labels
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: query
        image: spanhouse
        args: [query]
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
        # The query service sends its own traces and metrics to a separate tenant.
        - name: SPANHOUSE_SELF_METRICS_ENDPOINT
          value: http://collector:4318
        - name: SPANHOUSE_SELF_TRACING_ENDPOINT
          value: http://collector:4318
        - name: OTEL_EXPORTER_OTLP_HEADERS
          value: x-scope-orgid=_spanhouse
        ports:
        - name: http
          containerPort: 8080
        startupProbe:
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 2
          failureThreshold: 60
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
            cpu: 250m
            memory: 256Mi
            ephemeral-storage: 64Mi
          limits:
            cpu: "1"
            memory: 1Gi
            ephemeral-storage: 640Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: tmp
        emptyDir:
          sizeLimit: 512Mi  # holds two copies of privacy_geo_file during a reload
---
# Serves the query API and the web UI.
apiVersion: v1
kind: Service
metadata:
  name: query
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: query
spec:
  selector: *labels
  ports:
  - name: http
    port: 8080
    targetPort: http
    appProtocol: http
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: query
  labels: &labels
    app.kubernetes.io/name: spanhouse
    app.kubernetes.io/component: query
spec:
  minAvailable: 1
  selector:
    matchLabels: *labels
