{{- if not .Values.skipScalingCheck }}
{{- include "rollcall.checkScaling" . }}
{{- $name := printf "%s-scaling-check" (include "rollcall.name" .) }}
{{- $listed := include "rollcall.memberCount" . | int }}
# The steps that may follow this release, as PODS-MEMBERS. The job of the next release looks for its own numbers here.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
data:
  ROLLCALL_CONFIG: {{ print "REFUSED: this change of replicaCount is too large. " (include "rollcall.safeSteps" $listed) | quote }}
  {{- range $members := untilStep 1 (mul 2 $listed | add1 | int) 1 }}
  {{- range $pods := list $members (add1 $members) }}
  {{- if include "rollcall.isSafeStep" (dict "listed" $listed "pods" $pods "members" $members) }}
  safe-{{ $pods }}-{{ $members }}: ""
  {{- end }}
  {{- end }}
  {{- end }}
---
# Checks the step where templates cannot see the cluster: in `helm rollback`, and in tools such as Argo CD.
# Older images have no shell. `rollcall settings` succeeds if ROLLCALL_CONFIG is empty or missing, and else fails with its text.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if not (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rollcall.name" .)) }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      # A sidecar would keep the job from ending.
      labels: { sidecar.istio.io/inject: "false" }
      annotations: { linkerd.io/inject: disabled }
    spec:
      restartPolicy: Never
      {{- include "rollcall.podBasics" . | trim | nindent 6 }}
      containers:
        - name: check
          {{- include "rollcall.containerBasics" . | trim | nindent 10 }}
          args: [settings]
          envFrom:
            - configMapRef: { name: {{ $name }}, optional: true }
          env:
            - name: ROLLCALL_NACOS_HOME
              value: ""
            - name: ROLLCALL_CONFIG
              valueFrom:
                configMapKeyRef: { name: {{ $name }}, key: safe-{{ .Values.replicaCount }}-{{ $listed }}, optional: true }
          resources:
            requests: { cpu: 10m, memory: 128Mi }
            limits: { cpu: 500m, memory: 128Mi }
{{- end }}
