# Silos that only host grains. Any number of them may start and die.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: my-app-other
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: my-app
      app.kubernetes.io/component: other
  template:
    metadata:
      labels:
        app.kubernetes.io/name: my-app
        app.kubernetes.io/component: other
    spec:
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: silo
          image: my-app
          env:
            - { name: OrleansRaft__Seeds, value: my-app-seeds }
            - { name: OrleansRaftSecretFile, value: /etc/orleans-raft/secret/secret }
            - { name: OrleansRaft__Address, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: OrleansRaft__StoresData, value: "false" }
          ports:
            - { name: web, containerPort: 8080 }
            - { name: silo, containerPort: 11111 }
          # The web port opens only when the silo has found its cluster and read its data.
          startupProbe:
            httpGet: { path: /health/live, port: web }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /health/live, port: web }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health, port: web }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: { cpu: "1", memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: raft-secret, mountPath: /etc/orleans-raft/secret, readOnly: true }
      volumes:
        # 288 is the mode 0440.
        - { name: raft-secret, secret: { secretName: my-app-secret, defaultMode: 288 } }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: my-app-other
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: my-app-other }
  minReplicas: 1
  maxReplicas: 20
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: 70 }
