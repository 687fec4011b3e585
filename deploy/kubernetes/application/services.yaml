# The one name of all seeds. Silos must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: my-app-seeds
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: my-app
    app.kubernetes.io/component: storing
  ports:
    - { name: seed, port: 11110, targetPort: seed }
---
# Web requests go to silos of both kinds.
apiVersion: v1
kind: Service
metadata:
  name: my-app
spec:
  selector:
    app.kubernetes.io/name: my-app
  ports:
    - { name: web, port: 80, targetPort: web }
