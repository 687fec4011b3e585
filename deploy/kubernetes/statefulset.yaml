apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orleans-raft
spec:
  serviceName: orleans-raft-silos
  replicas: 3
  # One broken pod must not keep the others from being created. Updates still go one pod at a time.
  # With OrderedReady, the readiness probe must ask /health/next.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a pod that you delete during an update comes back with the old image, even if that one never ran.
    rollingUpdate: { partition: 0 }
  selector:
    matchLabels:
      app.kubernetes.io/name: orleans-raft
    # No pod has this label. Kubernetes refuses any change of a selector, and a StatefulSet with certificates lacks this
    # line. So an update that forgets certificates.yaml is refused, and cannot take the certificates away.
    matchExpressions: [{ key: orleans-raft/certificates, operator: DoesNotExist }]
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orleans-raft
    spec:
      # The preStop hook takes less than a minute. With the default --stop-within, a silo then exits within 25 s.
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # One silo for each machine. Remove this to try the store on fewer than three machines.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: orleans-raft
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: orleans-raft
      containers:
        - name: silo
          image: orleans-raft:0.9.0
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            # A pod has its own full name in /etc/hosts, while DNS may still have its previous address.
            - { name: DOMAIN, value: "orleans-raft-silos.$(NAMESPACE).svc.cluster.local" }
            - { name: OrleansRaft__Name, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: OrleansRaft__Address, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # The first three pods form the cluster, and further ones join it. Keep both lists when you scale.
            - { name: OrleansRaft__Nodes, value: "orleans-raft-0,orleans-raft-1,orleans-raft-2" }
            - name: OrleansRaft__Seeds
              value: orleans-raft-0.$(DOMAIN),orleans-raft-1.$(DOMAIN),orleans-raft-2.$(DOMAIN)
            - { name: OrleansRaft__AutoJoin, value: "true" }
            - { name: OrleansRaft__Data, value: /data }
            - { name: OrleansRaft__HealthPort, value: "8080" }
            # The kv tool under `kubectl exec` reads it too.
            - { name: OrleansRaftSecretFile, value: /etc/orleans-raft/secret/secret }
          ports:
            - { name: seed, containerPort: 11110 }
            - { name: silo, containerPort: 11111 }
            - { name: gateway, containerPort: 30000 }
            - { name: health, containerPort: 8080 }
          # A silo is live while it waits for others or reads its data, however long that takes.
          startupProbe:
            httpGet: { path: /health/live, port: health }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # An update stops the next pod as soon as this one is ready, which takes about 10 s of passed probes.
          # minReadySeconds cannot do this: Kubernetes 1.33 ignores it with Parallel.
          readinessProbe:
            httpGet: { path: /health/caught-up, port: health }
            periodSeconds: 2
            timeoutSeconds: 5
            successThreshold: 6
            failureThreshold: 3
          # A rollback deletes the newest pod at once, although another is still down. This makes it wait for that one.
          lifecycle:
            preStop:
              httpGet: { path: /health/may-stop, port: health }
          # The memory holds the cache of rows: see docs/operate/deploying.md#memory. A CPU limit would delay heartbeats.
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: raft-secret, mountPath: /etc/orleans-raft/secret, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: {} }
        # 288 is the mode 0440.
        - { name: raft-secret, secret: { secretName: orleans-raft-secret, defaultMode: 288 } }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
