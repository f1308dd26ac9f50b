# Opens the edges to the world by a load balancer, and keeps viewers' addresses.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  # Local: a node gives connections to its own edges alone, and so need not hide their source.
  - patch: |
      apiVersion: v1
      kind: Service
      metadata:
        name: weir-edge
      spec:
        type: LoadBalancer
        externalTrafficPolicy: Local
  # The balancer sends connections to a node until its health checks have failed there.
  # The node passes them to a terminating edge only while that edge is ready, and SIGTERM
  # makes it unready. So SIGTERM waits: longer than the checks' interval times their failures.
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: weir-edge
      spec:
        template:
          spec:
            terminationGracePeriodSeconds: 370
            containers:
              - name: weir
                lifecycle:
                  preStop:
                    sleep: {seconds: 30}
