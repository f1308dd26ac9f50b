# Where encoders push. Any origin passes a stream on to the one that has its channel.
# For encoders outside the cluster, patch its type to LoadBalancer.
apiVersion: v1
kind: Service
metadata:
  name: weir-ingest
spec:
  selector: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
  ports:
    - {name: ingest, port: 8081, targetPort: ingest}
    - {name: rtmp, port: 1935, targetPort: rtmp}
    - {name: srt, port: 9710, targetPort: srt, protocol: UDP}
