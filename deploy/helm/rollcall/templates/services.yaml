apiVersion: v1
kind: Service
metadata:
  name: {{ include "rollcall.name" . }}
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "rollcall.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8848, targetPort: http }
    # By the name alone, a service mesh would balance single calls. All calls of a client must stay on its connection.
    - { name: grpc, port: 9848, targetPort: grpc, appProtocol: tcp }
---
# Gives each pod a name that stays the same. Members must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rollcall.members" . }}
  namespace: {{ .Release.Namespace | toYaml }}
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "rollcall.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8848, targetPort: http }
    - { name: grpc, port: 9848, targetPort: grpc, appProtocol: tcp }
    - { name: peer, port: 9849, targetPort: peer, appProtocol: tcp }
