{{/* Which changes of the number of nodes are safe. docs/operate/kubernetes.md gives the reasons. */}}

{{/* The length of the member list. */}}
{{- define "rollcall.memberCount" -}}
{{- $pods := int .Values.replicaCount }}
{{- $members := int (.Values.memberCount | default $pods) }}
{{- if not (has (sub $pods $members | int) (list 0 1)) }}
{{- fail (printf "memberCount: must be replicaCount (%d) or one less. Remove the value, unless you go from two nodes to one" $pods) }}
{{- end }}
{{- $members }}
{{- end }}

{{/* Not empty if a cluster with `listed` members may go to `pods` pods and `members` members in one step. */}}
{{- define "rollcall.isSafeStep" -}}
{{- $newAreNoMajority := le .members (mul 2 .listed) }}
{{- $quorumStays := and (eq .members .pods) (gt (mul 2 .pods) .listed) }}
{{- if and $newAreNoMajority (or (ge .pods .listed) $quorumStays) }}true{{ end }}
{{- end }}

{{/* What to do instead of an unsafe step. Takes the present number of members. */}}
{{- define "rollcall.safeSteps" -}}
The cluster has {{ . }} member{{ if gt . 1 }}s{{ end }}. Go in steps, and wait after each until `rollcall store` shows the new members.
{{- "" }} To grow, set replicaCount to at most {{ mul 2 . }} first, or the new nodes could found a second store.
{{- if gt . 2 }} To shrink, set replicaCount to at least {{ add1 (div . 2) }} first, without memberCount, or the store loses its quorum.
{{- else if eq . 2 }} To shrink, set memberCount=1 with replicaCount=2 first, and then replicaCount=1, or the store loses its quorum.
{{- end }}
{{- end }}

{{/* Fails unless the cluster that runs now, or whose volumes are left, can safely take the new numbers. */}}
{{- define "rollcall.checkScaling" -}}
{{- $name := include "rollcall.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $list := lookup "v1" "ConfigMap" $namespace (include "rollcall.members" .) }}
{{- $running := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- if and $list (or $running (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" $name))) }}
  {{- $listed := $list.data.members | trim | splitList "\n" | len }}
  {{- $pods := int .Values.replicaCount }}
  {{- $members := include "rollcall.memberCount" . | int }}
  {{- $shrinks := or (lt $members $listed) (lt $pods (dig "spec" "replicas" 0 $running | int)) }}
  {{- if or $shrinks (gt $members $listed) }}
    {{- if not $running }}
      {{- fail (printf "replicaCount: the volumes of an earlier installation belong to a cluster of %d. Install with replicaCount=%d first, or delete the volumes data-%s-* to begin without data" $listed $listed $name) }}
    {{- end }}
    {{- if not (include "rollcall.isSafeStep" (dict "listed" $listed "pods" $pods "members" $members)) }}
      {{- fail (print "replicaCount: this step is too large. " (include "rollcall.safeSteps" $listed)) }}
    {{- end }}

    {{- $pod := $running.spec.template }}
    {{- $hasSameSettings := eq (get $pod.metadata.annotations "checksum/settings") (include "rollcall.settings" . | sha256sum) }}
    {{- if and $shrinks (not (and $hasSameSettings (eq (first $pod.spec.containers).image (include "rollcall.image" .)))) }}
      {{- fail "replicaCount: new settings or a new image restart nodes that the quorum needs while others leave. Upgrade with the present replicaCount first, and change the number afterwards" }}
    {{- end }}

    {{- range $number := until (min $listed $members | int) }}
      {{- $pod := lookup "v1" "Pod" $namespace (printf "%s-%d" $name $number) }}
      {{- $isReady := false }}
      {{- range dig "status" "conditions" list $pod }}
        {{- if eq .type "Ready" }}{{ $isReady = eq .status "True" }}{{ end }}
      {{- end }}
      {{- if or (not $isReady) (dig "metadata" "deletionTimestamp" "" $pod) }}
        {{- fail (printf "replicaCount: the pod %s-%d is not ready. Wait for it, or mend it with the present replicaCount, and try again" $name $number) }}
      {{- end }}
    {{- end }}

    {{- $changed := 0 }}
    {{- range $list.metadata.managedFields }}
      {{- $changed = max $changed (toDate "2006-01-02T15:04:05Z07:00" .time | unixEpoch) }}
    {{- end }}
    {{- $age := sub (now | unixEpoch) $changed }}
    {{- /* By default a kubelet renews the files of a pod every 60 to 90 seconds. */}}
    {{- if and $shrinks (lt $age 120) }}
      {{- fail (printf "replicaCount: the nodes may not have the last member list yet. Try again in %d s, when `rollcall store` shows %d in all" (sub 120 $age) $listed) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
