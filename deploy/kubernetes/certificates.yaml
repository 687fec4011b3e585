# A patch for a cluster whose silos or clients also use certificates, as every cluster of 0.7.0 does.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orleans-raft
spec:
  # See the selector in statefulset.yaml.
  selector: { matchExpressions: null }
  template:
    spec:
      containers:
        - name: silo
          env:
            - { name: OrleansRaft__TlsCert, value: /etc/orleans-raft/tls/tls.crt }
            - { name: OrleansRaft__TlsKey, value: /etc/orleans-raft/tls/tls.key }
            - { name: OrleansRaft__TlsCa, value: /etc/orleans-raft/tls/ca.crt }
            - { name: OrleansRaft__TlsSiloNames, value: silo }
            - { name: OrleansRaft__AdminTokenFile, value: /etc/orleans-raft/tokens/admin }
            # For the kv tool under `kubectl exec`.
            - { name: OrleansRaft__TokenFile, value: /etc/orleans-raft/tokens/admin }
          # Secrets are mounted without subPath, so that renewed files reach a running silo.
          volumeMounts:
            - { name: tls, mountPath: /etc/orleans-raft/tls, readOnly: true }
            - { name: tokens, mountPath: /etc/orleans-raft/tokens, readOnly: true }
      volumes:
        - { name: tls, secret: { secretName: orleans-raft-tls, defaultMode: 288 } }
        - { name: tokens, secret: { secretName: orleans-raft-tokens, defaultMode: 288 } }
