# An encoder that pushes your channels to both origins. The overlay provides the ConfigMap
# weir-encoder with channels.yaml, and the Secret weir-publishers with publishers.keys.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [encoder.yaml]
