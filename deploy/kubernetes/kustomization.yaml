# Three silos with TLS. Create the two secrets first (docs/operate/kubernetes.md), then: kubectl apply -k deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
images:
  - name: orleans-raft
    # Where you have pushed the image.
    newName: registry.example/orleans-raft
    newTag: 0.8.0
