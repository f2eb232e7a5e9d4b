{{- /* Images before 0.3.0 have no shell, so the hook of Kubernetes itself delays a stop. */ -}}
{{- $stopDelay := ternary 30 0 (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "rollcall.name" . }}
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ include "rollcall.members" . }}
  # After a full stop all nodes must start together, because they look for the newest copy of the instances.
  podManagementPolicy: Parallel
  # Some versions of Kubernetes ignore this in updates of parallel pods, so `preStop` keeps the same distance.
  minReadySeconds: 30
  updateStrategy:
    type: {{ .Values.updateStrategy }}
  selector:
    matchLabels:
      {{- include "rollcall.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "rollcall.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/settings: {{ include "rollcall.settings" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "rollcall.podBasics" . | trim | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.terminationGracePeriodSeconds $stopDelay }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range $key, $weight := dict "kubernetes.io/hostname" 100 "topology.kubernetes.io/zone" 50 }}
            - weight: {{ $weight }}
              podAffinityTerm:
                topologyKey: {{ $key }}
                labelSelector:
                  matchLabels:
                    {{- include "rollcall.selector" $ | nindent 20 }}
            {{- end }}
        {{- end }}
      containers:
        - name: rollcall
          {{- include "rollcall.containerBasics" . | trim | nindent 10 }}
          {{- with .Values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          env:
            # The image reads the settings of Nacos servers, if this is not empty.
            - name: ROLLCALL_NACOS_HOME
              value: ""
            - name: ROLLCALL_CONFIG
              value: /etc/rollcall/rollcall.toml
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: ROLLCALL_ADVERTISE
              value: $(POD_NAME).{{ include "rollcall.members" . }}.{{ .Release.Namespace }}.svc:8848
            {{- range .Values.secretSettings }}
            {{- if not (has . (include "rollcall.secretFiles" $ | splitList " ")) }}
            - name: ROLLCALL_{{ upper . }}
              valueFrom: { secretKeyRef: { name: {{ $.Values.existingSecret }}, key: {{ . }} } }
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: http, containerPort: 8848 }
            - { name: grpc, containerPort: 9848 }
            - { name: peer, containerPort: 9849 }
            {{- if .Values.dns.enabled }}
            - { name: dns, containerPort: 8600, protocol: UDP }
            - { name: dns-tcp, containerPort: 8600, protocol: TCP }
            {{- end }}
          {{- $wants := include "rollcall.wants" . }}
          {{- $refusesHttpProbes := or (eq $wants "certificate") (contains "main" (lower (toString .Values.settings.proxy_protocol))) }}
          readinessProbe:
            {{- if $refusesHttpProbes }}
            # Probes over HTTP cannot show a certificate, or send a PROXY header.
            exec: { command: [/usr/bin/rollcall, health] }
            {{- else }}
            httpGet: { port: http, path: {{ include "rollcall.path" . }}/v2/console/health/readiness{{ if $wants }}, scheme: HTTPS{{ end }} }
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            {{- if $refusesHttpProbes }}
            tcpSocket: { port: http }
            {{- else }}
            httpGet: { port: http, path: {{ include "rollcall.path" . }}/v2/console/health/liveness{{ if $wants }}, scheme: HTTPS{{ end }} }
            {{- end }}
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- if $stopDelay }}
          lifecycle:
            # Services stop sending clients here, and those of the node that restarted before have time to register again.
            preStop: { sleep: { seconds: {{ $stopDelay }} } }
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: settings, mountPath: /etc/rollcall, readOnly: true }
            - { name: data, mountPath: /home/nacos/data }
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: settings
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: {{ include "rollcall.name" . }} }
              - configMap: { name: {{ include "rollcall.members" . }} }
              - secret:
                  name: {{ include "rollcall.secret" . }}
                  items:
                    {{- range concat .Values.clusterSecretKeys .Values.secretSettings }}
                    - { key: {{ . }}, path: {{ . }} }
                    {{- end }}
                    - { key: operator-token, path: operator-token }
              {{- with .Values.tls.secret }}
              - secret:
                  name: {{ . }}
                  items:
                    - { key: tls.crt, path: tls.crt }
                    - { key: tls.key, path: tls.key }
              {{- end }}
              {{- with .Values.tls.clientAuthoritySecret }}
              - secret:
                  name: {{ . }}
                  items:
                    - { key: ca.crt, path: client-ca.crt }
              {{- end }}
              {{- with .Values.tls.peerSecret }}
              - secret:
                  name: {{ . }}
                  items:
                    - { key: tls.crt, path: peer.crt }
                    - { key: tls.key, path: peer.key }
                    - { key: ca.crt, path: peer-ca.crt }
              {{- end }}
              {{- with (.Values.bridge).passwordSecret }}
              # Optional, because the secret may go with Nacos.
              - secret:
                  name: {{ . }}
                  optional: true
                  items:
                    - { key: password, path: nacos-password }
              {{- end }}
              {{- range $use := list "webhook" "ldap" "oidc" }}
              {{- with get $.Values.tls (print $use "AuthoritySecret") }}
              - secret:
                  name: {{ . }}
                  items:
                    - { key: ca.crt, path: {{ $use }}-ca.crt }
              {{- end }}
              {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- end }}
