# Three silos. Create their secret first (docs/operate/kubernetes.md), then: kubectl apply -k deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
# For certificates of your own authority. A cluster that has them, as every cluster of 0.7.0 does, needs this patch.
# Without it, Kubernetes refuses the update as "Forbidden". docs/operate/kubernetes.md shows how to drop them.
# patches: [{ path: certificates.yaml }]
images:
  - name: orleans-raft
    # Where you have pushed the image.
    newName: registry.example/orleans-raft
    newTag: 0.9.0
