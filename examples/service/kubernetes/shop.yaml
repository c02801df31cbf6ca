# Apply this file when the Job of prepare.yaml is complete. See docs/guide/deployment.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1} # the database must have room for one more pool
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080", prometheus.io/path: /metrics}
    spec:
      # 5 s for the load balancer, 30 s of drain_timeout, 5 s for cancelled handlers, and 5 s to close.
      terminationGracePeriodSeconds: 45
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      volumes:
        - name: config
          configMap: {name: shop-config-1}
        - name: tmp # on RabbitMQ, a backlog of large events waits here
          emptyDir: {}
      containers:
        - name: shop
          image: shop:dev
          ports:
            - {name: http, containerPort: 8080}
          startupProbe: # the port opens only after the database has answered
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: shop-database, key: url}
          volumeMounts:
            - {name: config, mountPath: /etc/seambus, readOnly: true}
            - {name: tmp, mountPath: /tmp}
          resources:
            requests: {cpu: 100m, memory: 160Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: {app: shop}
  ports:
    - {name: http, port: 80, targetPort: http}
