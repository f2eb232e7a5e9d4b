#!/usr/bin/env bash
# Makes deploy/kubernetes/rollcall.yaml from the Helm chart, for clusters without Helm.
#
#   scripts/manifests.sh            writes the file
#   scripts/manifests.sh --check    changes nothing, and fails if the file is not up to date
source "$(dirname "$0")/lib.sh"

file=deploy/kubernetes/rollcall.yaml

manifests() {
  cat <<'END'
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
END
  "$(helm_program)" template rollcall deploy/helm/rollcall --namespace rollcall --set existingSecret=rollcall,skipScalingCheck=true \
    --set-json 'extraEnv=[{"name": "ROLLCALL_AUTH", "valueFrom": {"secretKeyRef": {"name": "rollcall", "key": "auth"}}}]'
}

case ${1:-} in
  --check) manifests | diff -u "$file" - || die "$file is not up to date, run scripts/manifests.sh" ;;
  "")
    text=$(manifests)
    printf '%s\n' "$text" >"$file"
    ;;
  *) die "unknown argument $1" ;;
esac
