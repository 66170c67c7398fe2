# A cluster of three to nine nodes in the namespace "troupe". docs/guides/cluster.md says which image and secrets it needs.
apiVersion: v1
kind: ConfigMap
metadata: {name: troupe, namespace: troupe}
data:
  troupe.yaml: |
    cluster:
      listen: "[::]:7000"  # IPv6 and IPv4
      join: troupe-peers.troupe.svc:7000
      ca_file: /run/troupe/certificates/ca.pem
    http:
      address: "::"
    store:
      postgresql: postgresql://troupe@postgresql.troupe.svc/troupe?sslmode=require
      password_file: /run/troupe/secrets/database-password
      outbox_file: /var/lib/troupe/outbox.sqlite
---
# Its DNS name has the address of each pod, also of those that are not ready yet. These are the seeds.
apiVersion: v1
kind: Service
metadata: {name: troupe-peers, namespace: troupe}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: troupe}
  ports:
    - {name: cluster, port: 7000, targetPort: cluster}
---
apiVersion: v1
kind: Service
metadata: {name: troupe, namespace: troupe}
spec:
  selector: {app: troupe}
  ports:
    - {name: http, port: 8080, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: troupe, namespace: troupe}
spec:
  serviceName: troupe-peers
  replicas: 3
  podManagementPolicy: Parallel  # A pod is ready only with a majority, so none may wait for another.
  minReadySeconds: 10  # In an upgrade, each node has joined before the next one leaves.
  selector:
    matchLabels: {app: troupe}
  template:
    metadata:
      labels: {app: troupe}
    spec:
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: troupe}
      containers:
        - name: troupe
          image: troupe:0.4.0
          args:
            - node
            - --environment=production
            - --config=/run/troupe/config/troupe.yaml
            - --set=node.name=$(POD_NAME)
            - --set=cluster.advertise=$(POD_NAME).troupe-peers.troupe.svc:7000
            - --set=cluster.certificate_file=/run/troupe/certificates/$(POD_NAME).pem
            - --set=cluster.key_file=/run/troupe/certificates/$(POD_NAME).key
            - --set=http.token_file=/run/troupe/secrets/token
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: cluster, containerPort: 7000}
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            initialDelaySeconds: 5
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 2
          lifecycle:
            preStop:  # The service stops sending requests before the node stops accepting them.
              exec: {command: [sleep, "3"]}
          resources:
            requests: {cpu: "1", memory: 1Gi}
            limits: {cpu: "4", memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /run/troupe/config}
            - {name: certificates, mountPath: /run/troupe/certificates}
            - {name: secrets, mountPath: /run/troupe/secrets}
            - {name: state, mountPath: /var/lib/troupe}
      volumes:
        - {name: config, configMap: {name: troupe}}
        - {name: certificates, secret: {secretName: troupe-certificates}}
        - {name: secrets, secret: {secretName: troupe}}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: state}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: troupe, namespace: troupe}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: troupe}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: troupe, namespace: troupe}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: troupe}
  minReplicas: 3
  maxReplicas: 9
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: 70}
  behavior:
    scaleDown:  # Each node that leaves takes a shard of the cache with it.
      policies:
        - {type: Pods, value: 1, periodSeconds: 120}
