# Closes every port of weir's pods but to those who need it. Outgoing connections
# are not limited: inputs, hooks and key sets may be anywhere.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [policies.yaml]
