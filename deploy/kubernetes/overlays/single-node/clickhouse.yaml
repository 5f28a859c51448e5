apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: clickhouse
  labels: &labels
    app.kubernetes.io/name: clickhouse
    app.kubernetes.io/part-of: spanhouse
spec:
  replicas: 1
  serviceName: clickhouse
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 101
        runAsGroup: 101
        fsGroup: 101
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: clickhouse
        image: docker.io/clickhouse/clickhouse-server:26.12
        env:
        - name: CLICKHOUSE_DB
          value: spanhouse
        - name: CLICKHOUSE_USER
          value: spanhouse
        - name: CLICKHOUSE_PASSWORD
          valueFrom:
            secretKeyRef:
              name: spanhouse-store
              key: password
        ports:
        - name: http
          containerPort: 8123
        startupProbe:
          httpGet:
            path: /ping
            port: http
          periodSeconds: 2
          failureThreshold: 150
        livenessProbe:
          httpGet:
            path: /ping
            port: http
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet:
            path: /ping
            port: http
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          requests:
            cpu: "1"
            memory: 2Gi
          limits:
            cpu: "4"
            memory: 4Gi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: data
          mountPath: /var/lib/clickhouse
        # A single file, so that those of the image remain.
        - name: logging
          subPath: logging.xml
          mountPath: /etc/clickhouse-server/config.d/logging.xml
      volumes:
      - name: logging
        configMap:
          name: clickhouse-logging
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 100Gi
---
apiVersion: v1
kind: Service
metadata:
  name: clickhouse
  labels: &labels
    app.kubernetes.io/name: clickhouse
    app.kubernetes.io/part-of: spanhouse
spec:
  selector: *labels
  ports:
  - name: http
    port: 8123
    targetPort: http
    appProtocol: http
