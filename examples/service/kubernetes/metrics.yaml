# seambus metrics reads the database itself, so it reports also while the shop is down. See docs/guide/deployment.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-metrics
spec:
  replicas: 1
  selector:
    matchLabels: {app: shop-metrics}
  template:
    metadata:
      labels: {app: shop-metrics}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464", prometheus.io/path: /metrics}
    spec:
      terminationGracePeriodSeconds: 15 # running requests have 10 s
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      volumes:
        - name: config
          configMap: {name: shop-config-1}
      containers:
        - name: metrics
          image: seambus:dev
          args: [metrics, --config, seambus.yaml, --listen, "0.0.0.0:9464"]
          ports:
            - {name: metrics, containerPort: 9464}
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
          readinessProbe: # not /readyz: Prometheus must reach the pod also while the database is down
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: shop-database, key: url}
          volumeMounts:
            - {name: config, mountPath: /etc/seambus, readOnly: true}
          resources:
            requests: {cpu: 50m, memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
---
apiVersion: v1
kind: Service
metadata:
  name: shop-metrics
spec:
  selector: {app: shop-metrics}
  ports:
    - {name: metrics, port: 9464, targetPort: metrics}
