# Gives the origins the credentials of a bucket: docs/bucket.md. Make the Secret with
#   kubectl -n weir create secret generic weir-s3 --from-file=credentials
# and write credentials_file: /run/secrets/s3/credentials below store.s3 in origin.yaml.
# Origins take changed credentials without a restart.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, name: weir-origin}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: s3, mountPath: /run/secrets/s3, readOnly: true}}
      - {op: add, path: /spec/template/spec/volumes/-, value: {name: s3, secret: {secretName: weir-s3, defaultMode: 288}}}
