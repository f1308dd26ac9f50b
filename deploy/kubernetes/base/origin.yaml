# Two origins, each with a volume of its own. Encoders push to both, and edges use
# the second when the first fails. Both name each pod in their args: a Service
# that balanced between origins would give each only a part of a stream.
# components/pair has them publish the same.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: weir-origin
spec:
  replicas: 2
  serviceName: weir-origin
  podManagementPolicy: Parallel # updates still go one by one
  minReadySeconds: 60 # the next one stops when DNS and encoders have found the last one again
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
  template:
    metadata:
      labels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
    spec:
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch # or each start waits while the kubelet visits every file
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
      containers:
        - name: weir
          image: registry.invalid/weir
          args:
            - origin
            - --config=/etc/weir/origin.yaml
            - --data=/var/lib/weir/store
            - --pull-key=/run/secrets/origin/pull.keys
            - --publish-key=/run/secrets/origin/ingest.keys
            - --admin=:9180
            - --admin-token=/run/secrets/weir/admin.token
            - --log-format=json
          ports:
            - {name: http, containerPort: 8080}
            - {name: ingest, containerPort: 8081}
            - {name: admin, containerPort: 9180}
          resources: # each GiB beyond store.memory lets one FFmpeg work on videos (vod.workers)
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          startupProbe: # ten minutes to read a large volume; catching up with a peer may take longer
            httpGet: {path: /-/healthy, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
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
            - {name: origin-keys, mountPath: /run/secrets/origin, readOnly: true}
            - {name: data, mountPath: /var/lib/weir}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp # for the records of a backup, until they are encrypted
          emptyDir: {sizeLimit: 4Gi}
        - name: config
          configMap: {name: weir-origin}
        - name: keys
          secret:
            secretName: weir-keys
            defaultMode: 288 # 0440
            items:
              - {key: admin.token, path: admin.token}
        - name: origin-keys # a Secret of their own, so that a new key for an encoder restarts no edge
          secret:
            secretName: weir-origin-keys
            defaultMode: 288 # 0440
            items:
              - {key: ingest.keys, path: ingest.keys}
              - {key: pull.keys, path: pull.keys}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
---
# Gives each origin its name, weir-origin-0.weir-origin, as soon as it has an address.
# Its peer needs that name before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: weir-origin
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
  ports:
    - {name: http, port: 8080, targetPort: http}
    - {name: ingest, port: 8081, targetPort: ingest}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: weir-origin
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
