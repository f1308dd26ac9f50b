# Scales the edges by their viewers. It needs components/monitoring, and
# prometheus-adapter with the rule in adapter-values.yaml. A pod that it takes away
# serves its viewers until it is empty, for drain.wait at most.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [autoscaler.yaml]
patches:
  # Or each kubectl apply would set the edges back to three. Where they run already, first
  # remove replicas by kubectl apply edit-last-applied, or they fall to one for a moment.
  - target: {kind: Deployment, name: weir-edge}
    patch: |
      - {op: remove, path: /spec/replicas}
