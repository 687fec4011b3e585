# An application that calls UseOrleansRaft. Create its secret first (docs/operate/kubernetes.md), then:
#   kubectl apply -k deploy/kubernetes/application
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - storing-silos.yaml
  - other-silos.yaml
images:
  - name: my-app
    # Where you have pushed your application's image.
    newName: registry.example/my-app
    newTag: "1.0"
