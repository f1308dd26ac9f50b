# Makes the origins a fleet of three, which encode channels and take over each other's:
# docs/fleet.md. The overlay provides the Secret weir-database with the database's url.
# It takes the place of the components pair and encoder.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [ingest.yaml]
configMapGenerator:
  - {name: weir-origin, behavior: replace, files: [origin.yaml]}
  - {name: weir-census, behavior: replace, files: [census.yaml]}
patches:
  - target: {kind: StatefulSet, name: weir-origin}
    patch: |
      - {op: replace, path: /spec/replicas, value: 3}
      - {op: replace, path: /spec/template/spec/containers/0/resources, value: {requests: {cpu: 2500m, memory: 4Gi}, limits: {memory: 4Gi}}}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: fleet, containerPort: 8083}}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: rtmp, containerPort: 1935}}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: srt, containerPort: 9710, protocol: UDP}}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: database, mountPath: /run/secrets/database, readOnly: true}}
      - {op: add, path: /spec/template/spec/volumes/-, value: {name: database, secret: {secretName: weir-database, defaultMode: 288}}}
  - target: {kind: Service, name: weir-origin}
    patch: |
      - {op: add, path: /spec/ports/-, value: {name: fleet, port: 8083, targetPort: fleet}}
  - target: {kind: Deployment|StatefulSet, name: weir-edge|weir-census}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--origin=http://weir-origin-2.weir-origin:8080"}
