# One PostgreSQL for trials of a fleet, without a standby, backups or TLS. The overlay
# provides the Secret weir-postgres with its password, which counts at the first start only.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [postgres.yaml]
