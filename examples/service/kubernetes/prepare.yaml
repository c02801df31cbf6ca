# Apply this file, and wait for its Job, before each rollout. See docs/guide/deployment.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: shop-config-1
# A changed file needs a new name in all three manifests. So no pod starts with a file that was not checked.
immutable: true
data:
  seambus.yaml: |
    version: 1
    service: shop
    transport: sql://main # or kafka://127.0.0.1:9092?create.partitions=12
    databases:
      main: {url: "${env:DATABASE_URL}"}
    outboxes:
      default: {database: main}
    inbox: {database: main}
    subscriptions:
      orders/billing: {timeout: 10s}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: shop-prepare
spec:
  backoffLimit: 0 # one pod, whose log has the reason of a failure
  template:
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      volumes:
        - name: config
          configMap: {name: shop-config-1}
      initContainers:
        - name: migrate # as the owner of the tables
          image: seambus:dev
          args: [migrate, up, --config, seambus.yaml]
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: shop-database, key: owner-url}
          volumeMounts:
            - {name: config, mountPath: /etc/seambus, readOnly: true}
          resources:
            requests: {cpu: 50m, memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      containers:
        - name: check # as the service's user
          image: seambus:dev
          args: [check, --config, seambus.yaml]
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
