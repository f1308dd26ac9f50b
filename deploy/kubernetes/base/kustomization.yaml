# Two origins, three edges, and the edge that keeps the day totals: docs/kubernetes.md.
# An overlay names the image and provides the Secrets weir-keys and weir-origin-keys, as ../example does.
#
# How the nodes find each other stands in their args, and what you may tune in
# config/. A changed config gets a new name, so Kubernetes replaces the pods.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [origin.yaml, edge.yaml, census.yaml]
configMapGenerator:
  - {name: weir-origin, files: [config/origin.yaml]}
  - {name: weir-edge, files: [config/edge.yaml]}
  - {name: weir-census, files: [config/census.yaml]}
