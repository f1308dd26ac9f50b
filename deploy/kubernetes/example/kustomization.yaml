# A whole installation. Copy this directory to a name of your own beside it, and
# have ../keygen write its keys: docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: weir
resources:
  - namespace.yaml
  - ../base
components:
  - ../components/encoder
  - ../components/pair
  - ../components/load-balancer
  - ../components/network-policy
  #- ../components/https
  #- ../components/bucket
  #- ../components/monitoring
  #- ../components/autoscaling
images:
  - {name: registry.invalid/weir, newName: registry.example.com/weir, newTag: "1"}
configMapGenerator: # your own configs; weir-origin and weir-census can be replaced too
  - {name: weir-encoder, files: [channels.yaml]}
  - {name: weir-edge, behavior: replace, files: [edge.yaml, keys/k1.pub.pem]}
secretGenerator:
  - name: weir-keys
    files: [keys/admin.token, keys/census.key, keys/cluster.key, keys/encoder.key, keys/pull.key]
  - name: weir-origin-keys
    files: [keys/ingest.keys, keys/pull.keys]
  - name: weir-peer
    files: [keys/peer.key]
  - name: weir-publishers
    files: [keys/publishers.keys]
