# The edges that serve viewers. They keep nothing on a disk, and go by their pods' names.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: weir-edge
spec:
  replicas: 3
  minReadySeconds: 30 # cluster.ramp: a new edge has its share before an old one stops
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: edge}
  template:
    metadata:
      labels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: edge, weir-gossip: member}
    spec:
      terminationGracePeriodSeconds: 340 # see drain in config/edge.yaml; an empty edge stops at once
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: edge}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: edge}
      containers:
        - name: weir
          image: registry.invalid/weir
          args:
            - edge
            - --config=/etc/weir/edge.yaml
            - --origin=http://weir-origin-0.weir-origin:8080
            - --origin=http://weir-origin-1.weir-origin:8080
            - --origin-key=/run/secrets/weir/pull.key
            - --join=weir-gossip:7946
            - --cluster-key=/run/secrets/weir/cluster.key
            - --admin=:9190
            - --admin-token=/run/secrets/weir/admin.token
            - --log-format=json
          ports:
            - {name: http, containerPort: 8090}
            - {name: peers, containerPort: 8091}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: admin, containerPort: 9190}
          resources: # no limit of processor time: throttling stalls all viewers at once
            requests: {cpu: "1", memory: 2Gi}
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
      volumes:
        - name: config
          configMap: {name: weir-edge}
        - name: keys
          secret:
            secretName: weir-keys
            defaultMode: 288 # 0440
            items:
              - {key: pull.key, path: pull.key}
              - {key: cluster.key, path: cluster.key}
              - {key: admin.token, path: admin.token}
---
# Where viewers connect. components/load-balancer opens it to the world.
apiVersion: v1
kind: Service
metadata:
  name: weir-edge
spec:
  selector: {app.kubernetes.io/name: weir, app.kubernetes.io/component: edge}
  ports:
    - {name: http, port: 80, targetPort: http}
---
# The name by which edges find each other, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: weir-gossip
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: weir, weir-gossip: member}
  ports:
    - {name: gossip, port: 7946, targetPort: gossip}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: weir-edge
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: edge}
