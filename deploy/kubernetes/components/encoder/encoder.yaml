apiVersion: apps/v1
kind: Deployment
metadata:
  name: weir-encoder
spec:
  replicas: 1
  strategy: {type: Recreate} # two encoders must not push the same channel
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: encoder}
  template:
    metadata:
      labels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: encoder}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      tolerations: # leave a dead node after 30 s, not after the default five minutes
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      containers:
        - name: weir
          image: registry.invalid/weir
          args:
            - encode
            - --config=/etc/weir/channels.yaml
            - --origin=http://weir-origin-0.weir-origin:8081
            - --origin=http://weir-origin-1.weir-origin:8081
            - --publish-key=/run/secrets/weir/encoder.key
            - --admin=:9180
            - --admin-token=/run/secrets/weir/admin.token
            - --log-format=json
          ports:
            - {name: rtmp, containerPort: 1935}
            - {name: srt, containerPort: 9710, protocol: UDP}
            - {name: admin, containerPort: 9180}
          resources: # for weir and all its FFmpegs; docs/reference/figures.md has what a ladder costs
            requests: {cpu: "2", memory: 2Gi}
            limits: {memory: 2Gi}
          readinessProbe:
            httpGet: {path: /-/ready, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          livenessProbe: # patient: a restart makes an overload worse
            httpGet: {path: /-/healthy, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/weir, readOnly: true}
            - {name: keys, mountPath: /run/secrets/weir, readOnly: true}
            - {name: publishers, mountPath: /run/secrets/publishers, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp # for pieces of videos
          emptyDir: {sizeLimit: 4Gi}
        - name: config
          configMap: {name: weir-encoder}
        - name: keys
          secret:
            secretName: weir-keys
            defaultMode: 288 # 0440
            items:
              - {key: encoder.key, path: encoder.key}
              - {key: admin.token, path: admin.token}
        - name: publishers
          secret:
            secretName: weir-publishers
            defaultMode: 288 # 0440
            items:
              - {key: publishers.keys, path: publishers.keys}
---
# Where OBS and other encoders push. For those outside the cluster, patch its type to LoadBalancer.
apiVersion: v1
kind: Service
metadata:
  name: weir-encoder
spec:
  selector: {app.kubernetes.io/name: weir, app.kubernetes.io/component: encoder}
  ports:
    - {name: rtmp, port: 1935, targetPort: rtmp}
    - {name: srt, port: 9710, targetPort: srt, protocol: UDP}
