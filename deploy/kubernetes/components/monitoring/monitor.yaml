apiVersion: v1
kind: Service
metadata:
  name: weir-metrics
  labels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: metrics}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: weir}
  ports:
    - {name: admin, port: 9190, targetPort: admin}
---
# If your Prometheus selects ServiceMonitors by a label (serviceMonitorSelector), add it here.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: weir
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: metrics}
  endpoints:
    - port: admin
      path: /metrics
      interval: 10s
      # The jobs are weir-origin, weir-edge and so on, as the rules and dashboards in deploy/ expect.
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], targetLabel: job, replacement: weir-$1}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
