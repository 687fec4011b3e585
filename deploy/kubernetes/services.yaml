# Gives each pod its DNS name. Silos must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: orleans-raft-silos
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: orleans-raft
  ports:
    - { name: seed, port: 11110, targetPort: seed }
    - { name: silo, port: 11111, targetPort: silo }
---
# For clients. The name resolves to all silos, because an Orleans client connects to each of them. That includes
# silos that are not ready: one group without a leader must not cut clients off from the other groups.
apiVersion: v1
kind: Service
metadata:
  name: orleans-raft
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: orleans-raft
  ports:
    - { name: gateway, port: 30000, targetPort: gateway }
