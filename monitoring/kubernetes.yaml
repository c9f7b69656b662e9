# The exporter on Kubernetes. Set the image and the broker address first. Run one replica: a
# second would duplicate every series.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: groupctl-exporter
  labels: &labels
    app.kubernetes.io/name: groupctl-exporter
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9460"
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: exporter
          image: registry.example.org/groupctl:latest # a release image, pushed to your registry
          args: [exporter, --listen=:9460]
          env:
            - name: GROUPCTL_BOOTSTRAP_SERVER
              value: kafka:9092
          ports:
            - name: metrics
              containerPort: 9460
          # Both probes succeed while Kafka is down. The metrics report the outage.
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 30
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /healthz
              port: metrics
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: v1
kind: Service
metadata:
  name: groupctl-exporter
spec:
  selector:
    app.kubernetes.io/name: groupctl-exporter
  ports:
    - name: metrics
      port: 9460
      targetPort: metrics
