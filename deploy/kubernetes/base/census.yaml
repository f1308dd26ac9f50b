# One edge with a volume and without viewers. Every edge has the day totals and the
# revoked tokens in memory; this one keeps them for the day when all stop at once.
# Its name sorts before weir-edge, so it is also the keeper that collects the totals.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: weir-census
spec:
  replicas: 1
  serviceName: weir-gossip
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: census}
  template:
    metadata:
      labels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: census, weir-gossip: member}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch # or each start waits while the kubelet visits every file
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: weir
          image: registry.invalid/weir
          args:
            - edge
            - --config=/etc/weir/census.yaml
            - --origin=http://weir-origin-0.weir-origin:8080
            - --origin=http://weir-origin-1.weir-origin:8080
            - --origin-key=/run/secrets/weir/pull.key
            - --join=weir-gossip:7946
            - --cluster-key=/run/secrets/weir/cluster.key
            - --admin=:9190
            - --admin-token=/run/secrets/weir/admin.token
            - --log-format=json
          ports:
            - {name: peers, containerPort: 8091}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: admin, containerPort: 9190}
          resources:
            requests: {cpu: 100m, memory: 1Gi}
            limits: {memory: 1Gi}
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
            - {name: data, mountPath: /var/lib/weir}
      volumes:
        - name: config
          configMap: {name: weir-census}
        - name: keys
          secret:
            secretName: weir-keys
            defaultMode: 288 # 0440
            items:
              - {key: pull.key, path: pull.key}
              - {key: cluster.key, path: cluster.key}
              - {key: admin.token, path: admin.token}
              - {key: census.key, path: census.key}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
