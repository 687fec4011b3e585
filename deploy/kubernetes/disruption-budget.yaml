# Any two silos may hold the majority of a group, however many silos there are.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orleans-raft
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: orleans-raft
