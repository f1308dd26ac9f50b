apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: weir-postgres
spec:
  replicas: 1
  serviceName: weir-postgres
  selector:
    matchLabels: {app.kubernetes.io/name: weir-postgres}
  template:
    metadata:
      labels: {app.kubernetes.io/name: weir-postgres}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999 # the image's user postgres
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: postgres
          image: docker.io/library/postgres:15-bookworm
          env:
            - {name: POSTGRES_USER, value: weir}
            - {name: POSTGRES_PASSWORD_FILE, value: /run/secrets/postgres/password}
            - {name: PGDATA, value: /var/lib/postgresql/data/weir} # the volume's root is not empty, and not its own
          ports:
            - {name: postgres, containerPort: 5432}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 512Mi}
          readinessProbe:
            tcpSocket: {port: postgres}
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: password, mountPath: /run/secrets/postgres, readOnly: true}
            - {name: socket, mountPath: /var/run/postgresql}
            - {name: tmp, mountPath: /tmp}
            - {name: data, mountPath: /var/lib/postgresql/data}
      volumes:
        - name: password
          secret: {secretName: weir-postgres, defaultMode: 288} # 0440
        - {name: socket, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 5Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: weir-postgres
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: weir-postgres}
  ports:
    - {name: postgres, port: 5432, targetPort: postgres}
---
# Only origins connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: weir-postgres
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: weir-postgres}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: postgres}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: weir, app.kubernetes.io/component: origin}
