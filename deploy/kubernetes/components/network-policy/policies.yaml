# Admin listeners: for Prometheus in the namespace monitoring, and for the operator's page.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: weir-admin
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: weir}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: admin}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: census}
---
# Viewers come from anywhere.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: weir-edge
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: edge}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}, {port: https}]
---
# Edges among themselves.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: weir-gossip
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: weir, weir-gossip: member}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: peers}, {port: gossip}, {port: gossip-udp, protocol: UDP}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: weir, weir-gossip: member}
---
# Edges pull, and origins copy from each other. The encoder pushes, and so may pods of your own with the label weir-ingest: allowed.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: weir-origin
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: weir, weir-gossip: member}
    - ports: [{port: peer}, {port: fleet}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
    - ports: [{port: ingest}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: encoder}
        - podSelector:
            matchLabels: {weir-ingest: allowed}
    - ports: [{port: rtmp}, {port: srt, protocol: UDP}] # only the origins of a fleet have these
---
# Publishers come from anywhere, with their keys.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: weir-encoder
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: encoder}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: rtmp}, {port: srt, protocol: UDP}]
