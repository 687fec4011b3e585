# Three silos that store the data, each on a volume that outlives its pod.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: my-app-storing
spec:
  serviceName: my-app-seeds
  replicas: 3
  # A cluster needs all its first silos at once, and later a majority.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: my-app
      app.kubernetes.io/component: storing
  template:
    metadata:
      labels:
        app.kubernetes.io/name: my-app
        app.kubernetes.io/component: storing
    spec:
      terminationGracePeriodSeconds: 90
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
        seccompProfile:
          type: RuntimeDefault
      # One silo for each machine. Remove this to try it on fewer than three machines.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: my-app
                  app.kubernetes.io/component: storing
      containers:
        - name: silo
          image: my-app
          env:
            - { name: OrleansRaft__Seeds, value: my-app-seeds }
            - { name: OrleansRaftSecretFile, value: /etc/orleans-raft/secret/secret }
            - { name: OrleansRaft__Address, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: OrleansRaft__DataDirectory, value: /data }
            # Lets a new cluster form. Remove it once the cluster runs.
            - { name: OrleansRaft__FirstSilos, value: "3" }
          ports:
            - { name: web, containerPort: 8080 }
            - { name: seed, containerPort: 11110 }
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
          # An update stops the next pod as soon as this one is ready: caught up for about 10 s.
          readinessProbe:
            httpGet: { path: /health, port: web }
            periodSeconds: 2
            timeoutSeconds: 5
            successThreshold: 6
          # A rollback deletes the newest pod at once, although another is still down. This makes it wait for that one.
          lifecycle:
            preStop:
              httpGet: { path: /health/may-stop, port: web }
          # The memory holds the cache of rows: see docs/operate/deploying.md#memory.
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: raft-secret, mountPath: /etc/orleans-raft/secret, readOnly: true }
      volumes:
        # 288 is the mode 0440.
        - { name: raft-secret, secret: { secretName: my-app-secret, defaultMode: 288 } }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: my-app-storing
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: my-app
      app.kubernetes.io/component: storing
