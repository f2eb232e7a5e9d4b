# Three nodes of Rollcall, made from the Helm chart by scripts/manifests.sh. docs/operate/kubernetes.md says more.
#
#   kubectl create namespace rollcall
#   kubectl -n rollcall create secret generic rollcall --from-literal=auth=on \
#     --from-literal=cluster-secret="$(openssl rand -hex 32)" --from-literal=operator-token="$(openssl rand -hex 32)"
#   kubectl apply -f deploy/kubernetes/rollcall.yaml
#
# The key `auth` says whether clients must log in, and no pod starts without it. With `off`, whoever reaches the nodes may read
# and change everything. Before you apply this file to a cluster that has run without logins, keep it open:
#
#   kubectl -n rollcall patch secret rollcall -p '{"stringData": {"auth": "off"}}'
#
# To change the number of nodes, change `replicas` and the list `members` together, and only in the steps of that page:
# nothing checks them here.
---
# Source: rollcall/templates/network-policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
    app.kubernetes.io/version: "0.10.0"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/instance: rollcall
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: http }
        - { port: grpc }
    - ports:
        - { port: peer }
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: rollcall
              app.kubernetes.io/instance: rollcall

---
# Source: rollcall/templates/disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rollcall
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
    app.kubernetes.io/version: "0.10.0"
spec:
  maxUnavailable: 1
  # A node that does not serve anyway must not keep a machine from being emptied.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/instance: rollcall

---
# Source: rollcall/templates/settings.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
    app.kubernetes.io/version: "0.10.0"
data:
  rollcall.toml: |
    audit_size = "43MiB"
    bind = "0.0.0.0"
    cluster_secret_file = "/etc/rollcall/cluster-secret"
    data_dir = "/home/nacos/data/rollcall"
    events_size = "43MiB"
    history_size = "172MiB"
    member_file = "/etc/rollcall/members"
    operator_token_file = "/etc/rollcall/operator-token"
---
# Source: rollcall/templates/settings.yaml
# The nodes read changes of this list while they run.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-members
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
    app.kubernetes.io/version: "0.10.0"
  annotations:
    # Tells a new installation how many members the store on the volumes has.
    helm.sh/resource-policy: keep
data:
  members: |
    rollcall-0.rollcall-members.rollcall.svc:8848
    rollcall-1.rollcall-members.rollcall.svc:8848
    rollcall-2.rollcall-members.rollcall.svc:8848

---
# Source: rollcall/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: rollcall
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
    app.kubernetes.io/version: "0.10.0"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
  ports:
    - { name: http, port: 8848, targetPort: http }
    # By the name alone, a service mesh would balance single calls. All calls of a client must stay on its connection.
    - { name: grpc, port: 9848, targetPort: grpc, appProtocol: tcp }
---
# Source: rollcall/templates/services.yaml
# Gives each pod a name that stays the same. Members must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-members
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
    app.kubernetes.io/version: "0.10.0"
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
  ports:
    - { name: http, port: 8848, targetPort: http }
    - { name: grpc, port: 9848, targetPort: grpc, appProtocol: tcp }
    - { name: peer, port: 9849, targetPort: peer, appProtocol: tcp }

---
# Source: rollcall/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rollcall
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/instance: rollcall
    app.kubernetes.io/version: "0.10.0"
spec:
  replicas: 3
  serviceName: rollcall-members
  # After a full stop all nodes must start together, because they look for the newest copy of the instances.
  podManagementPolicy: Parallel
  # Some versions of Kubernetes ignore this in updates of parallel pods, so `preStop` keeps the same distance.
  minReadySeconds: 30
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/instance: rollcall
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rollcall
        app.kubernetes.io/instance: rollcall
      annotations:
        checksum/settings: 8339cb58783657ace259cbfb1e95a14bbe1ac740abb353105354f74da4c1fc1d
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: rollcall
                    app.kubernetes.io/instance: rollcall
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: rollcall
                    app.kubernetes.io/instance: rollcall
      containers:
        - name: rollcall
          image: rollcall:0.10.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          env:
            # The image reads the settings of Nacos servers, if this is not empty.
            - name: ROLLCALL_NACOS_HOME
              value: ""
            - name: ROLLCALL_CONFIG
              value: /etc/rollcall/rollcall.toml
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: ROLLCALL_ADVERTISE
              value: $(POD_NAME).rollcall-members.rollcall.svc:8848
            - name: ROLLCALL_AUTH
              valueFrom:
                secretKeyRef:
                  key: auth
                  name: rollcall
          ports:
            - { name: http, containerPort: 8848 }
            - { name: grpc, containerPort: 9848 }
            - { name: peer, containerPort: 9849 }
          readinessProbe:
            httpGet: { port: http, path: /nacos/v2/console/health/readiness }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: { port: http, path: /nacos/v2/console/health/liveness }
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Services stop sending clients here, and those of the node that restarted before have time to register again.
            preStop: { sleep: { seconds: 30 } }
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 512Mi
          volumeMounts:
            - { name: settings, mountPath: /etc/rollcall, readOnly: true }
            - { name: data, mountPath: /home/nacos/data }
      volumes:
        - name: settings
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: rollcall }
              - configMap: { name: rollcall-members }
              - secret:
                  name: rollcall
                  items:
                    - { key: cluster-secret, path: cluster-secret }
                    - { key: operator-token, path: operator-token }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
