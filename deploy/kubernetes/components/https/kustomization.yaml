# HTTPS on the edges, with the certificate in the Secret weir-tls, as cert-manager or
# kubectl create secret tls makes it. Edges take a renewed one without a restart.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: weir-edge}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--tls-listen=:8443"}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --tls-cert=/run/secrets/tls/tls.crt}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --tls-key=/run/secrets/tls/tls.key}
      - {op: add, path: /spec/template/spec/containers/0/ports/-, value: {name: https, containerPort: 8443}}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: tls, mountPath: /run/secrets/tls, readOnly: true}}
      - {op: add, path: /spec/template/spec/volumes/-, value: {name: tls, secret: {secretName: weir-tls, defaultMode: 288}}}
  - target: {kind: Service, name: weir-edge}
    patch: |
      - {op: add, path: /spec/ports/-, value: {name: https, port: 443, targetPort: https}}
