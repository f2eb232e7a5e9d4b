#!/usr/bin/env bash
# Runs the chart on a Kubernetes of one machine, breaks it while official clients work, and prints a table of the results.
#
#   scripts/kubernetes.sh            all steps, in less than 15 minutes
#   scripts/kubernetes.sh STEP...    only these steps; an unknown name prints all names
#
# ROLLCALL_BIN names the program under test, and CLUSTER_TESTS_PREVIOUS_PROGRAM that of the release 0.9.0. Without them,
# the script builds the programs. After a failure, .cache/logs/kubernetes has the logs of all pods, clients and Kubernetes.
# Needs root, cgroup v1 and micromamba, and installs the rest.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

if [[ ${1:-} == -* ]]; then
  print_help
  exit
fi
former=121cf9ae
lack=$(scripts/mini-cluster.sh lack)
[ -z "$lack" ] || die "Kubernetes cannot run here: $lack"

needs containerd containerd
needs runc runc
needs /usr/lib/cni/bridge containernetworking-plugins
needs iptables iptables
needs conntrack conntrack
needs ip iproute2
needs pgrep procps
needs openssl openssl
needs update-ca-certificates ca-certificates
tools=$(conda_programs kubernetes-1.34 kubernetes-{server,node,client}=1.34 etcd coredns)
helm=$(helm_program)
python=$(venv client-grpc cluster-tests/clients/python/requirements-grpc.txt)/bin/python
java=$(scripts/clients.sh java-application | sed -n 's/.*java-application=//p')
program=${ROLLCALL_BIN:-$(optimised_program)}
former_program=${CLUSTER_TESTS_PREVIOUS_PROGRAM:-$(release_program $former)}

dir=$(mktemp -d -t rollcall-kubernetes.XXXXXX)
state=$dir/state
kept=$cache/logs/kubernetes
finish() {
  if [ "$1" != 0 ] && [ -d "$state/log" ]; then
    mkdir -p "$kept"
    # The folder `steps` has the logs of all pods, also of those that are gone.
    cp -R "$state"/log/*.log "$state"/log/steps/* "$kept" || true
    echo "the logs are in $kept"
  fi
  [ ! -f "$state/cgroups" ] || scripts/mini-cluster.sh down "$state"
  rm -rf --one-file-system "$dir"
}
trap 'finish $?' EXIT
trap 'exit 130' INT TERM
rm -rf "$kept"
git archive $former deploy/helm/rollcall deploy/kubernetes | tar -x -C "$dir"
version_in() { sed -n 's/^appVersion: //p' "$1/deploy/helm/rollcall/Chart.yaml"; }

scripts/mini-cluster.sh up "$state" "$tools:${helm%/*}"
scripts/mini-cluster.sh image "$state" "$program" "$(version_in .)"
scripts/mini-cluster.sh image "$state" "$former_program" "$(version_in "$dir")"
scripts/mini-cluster.sh run "$state" env FORMER_RELEASE="$dir" JAVA_APPLICATION="$java" \
  "$python" -B cluster-tests/kubernetes/run.py "$@"
