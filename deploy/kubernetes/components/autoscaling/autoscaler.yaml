apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: weir-edge
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: weir-edge}
  minReplicas: 3
  maxReplicas: 30
  metrics:
    - type: Pods
      pods:
        metric: {name: weir_viewers}
        # Half of what an edge can serve, since an audience comes faster than pods do.
        # 1000 viewers of 4 Mbit/s fill less than half of a line of 10 Gbit/s.
        target: {type: AverageValue, averageValue: "1000"}
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 0
      policies:
        - {type: Percent, value: 100, periodSeconds: 30}
    scaleDown: # not at half-time; and one by one, so that each can hand its objects on
      stabilizationWindowSeconds: 1200
      policies:
        - {type: Pods, value: 1, periodSeconds: 120}
