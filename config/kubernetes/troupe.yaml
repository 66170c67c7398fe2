# A cluster of five to nine nodes in the namespace "troupe". docs/guides/kubernetes.md says which image and secrets it needs.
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
      max_connection_age: 5m  # New pods then get calls of connected clients.
    store:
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
    - {name: http, port: 8080, targetPort: http, appProtocol: https}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: troupe, namespace: troupe}
spec:
  serviceName: troupe-peers
  # The autoscaler sets `replicas`. Read the guide before you apply this over a file that had them.
  podManagementPolicy: Parallel  # A pod is ready only with a majority, so none may wait for another.
  minReadySeconds: 10  # In an upgrade, keys move to the new node before the next one leaves.
  selector:
    matchLabels: {app: troupe}
  template:
    metadata:
      labels: {app: troupe}
    spec:
      terminationGracePeriodSeconds: 55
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
          nodeTaintsPolicy: Honor  # Otherwise a host that takes no pod limits the others to one.
          labelSelector:
            matchLabels: {app: troupe}
      containers:
        - name: troupe
          image: troupe:0.8.0
          # Links `token`, and `token.hashes` if the secret has it, to where the node and its commands look for them.
          # Handlers keep the CAs of the system.
          command: [sh, -c, 'ln -sf /run/troupe/secrets/token* /var/lib/troupe && unset SSL_CERT_FILE && exec troupe "$@"', sh]
          args:
            - node
            - --environment=production
            - --config=/run/troupe/config/troupe.yaml
            - --set=node.name=$(POD_NAME)
            - --set=cluster.advertise=$(POD_NAME).troupe-peers.troupe.svc:7000
            - --set=cluster.certificate_file=/run/troupe/certificates/$(POD_NAME).pem
            - --set=cluster.key_file=/run/troupe/certificates/$(POD_NAME).key
            - --set=http.certificate_file=/run/troupe/certificates/$(POD_NAME).pem
            - --set=http.key_file=/run/troupe/certificates/$(POD_NAME).key
          env:  # These outrank the ConfigMap, and commands in `kubectl exec` see them too.
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: TROUPE__HTTP__ADDRESS, value: "::"}
            - {name: TROUPE__HTTP__ALLOWED_HOSTS, value: "*"}
            - {name: TROUPE_NODE, value: "https://localhost:8080"}
            - {name: SSL_CERT_FILE, value: /run/troupe/certificates/ca.pem}
            - name: TROUPE__STORE__POSTGRESQL
              value: "postgresql://troupe@postgresql.troupe.svc/troupe?sslmode=verify-full&sslrootcert=/run/troupe/secrets/database-ca.pem"
            - {name: TROUPE__STORE__PASSWORD_FILE, value: /run/troupe/secrets/database-password}
          ports:
            - {name: http, containerPort: 8080}
            - {name: cluster, containerPort: 7000}
          startupProbe:  # With large models, the start may take five minutes.
            httpGet: {path: /health/live, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /health/live, port: http, scheme: HTTPS}
          readinessProbe:
            httpGet: {path: /health/ready, port: http, scheme: HTTPS}
            periodSeconds: 2
          lifecycle:
            preStop:  # The service and proxies stop sending requests before the node stops accepting them.
              exec: {command: [sleep, "10"]}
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
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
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
  minReplicas: 5  # An update does not wait for an unready pod with a lower number, so two can be away at once.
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
