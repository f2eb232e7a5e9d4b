#!/usr/bin/env bash
# Puts three real nodes under load and breaks them in turn, cuts the links between five, and checks every list that they return.
# cluster-tests/src/bin/chaos/README.md has the rules and the scenarios.
#
#   scripts/chaos.sh                        all but --gray and --flood: 2,000 gRPC and 500 HTTP providers; about 25 minutes.
#                                           Needs root, because the nodes run in network namespaces
#   scripts/chaos.sh --quick                100 providers, without network cuts, the Rust SDK and root; about four minutes
#   scripts/chaos.sh --partitions           only the scenarios with five nodes, without root; about nine minutes
#   scripts/chaos.sh --gray                 only the gray failures, with Java clients and HAProxy; about 13 minutes
#   scripts/chaos.sh --flood                only the floods, with Java clients and CPU quotas; about six minutes
#   scripts/chaos.sh --scenario NAME        only this one (repeatable): quiet rolling kill restart drop loss stop partition
#                                           one-way flapping slow-start; with five nodes: cut-off returning zones
#                                           undialled-leader undialled restart-in-cut lost-origin crossed moved; gray failures:
#                                           gray-{cut,mtu,flapping}-{leader,follower} gray-balancer; flood-{all,leader,restart}
#   scripts/chaos.sh --providers GRPC HTTP  another load
#   scripts/chaos.sh --without-gate         nodes serve before they have loaded their data; the checker must report faults
#   scripts/chaos.sh --figures              measures large clusters, prints a table; about four minutes, without root
#   scripts/chaos.sh --table FILE           also writes the table of results, in Markdown
#
# ROLLCALL_BIN names another program to test, and CHAOS_BIN a load program that is already built. The last line has the
# counts. The exit status is 0 when all are zero.
source "$(dirname "$0")/lib.sh"

args=() has_cuts=true is_gray=false is_flood=false sdks=(rust python-grpc)
while [ $# -gt 0 ]; do
  case $1 in
    --quick | --partitions) args+=("$1") has_cuts=false sdks=(python-grpc) ;;
    --figures) args+=("$1") has_cuts=false sdks=() ;;
    --gray) args+=("$1") is_gray=true sdks=() ;;
    --flood) args+=("$1") is_flood=true sdks=() ;;
    --without-gate) args+=("$1") ;;
    --scenario | --table)
      [ $# -gt 1 ] || die "$1 needs a value"
      args+=("$1" "$2")
      [[ "$1 $2" != "--scenario gray-"* ]] || is_gray=true
      [[ "$1 $2" != "--scenario flood-"* ]] || is_flood=true
      shift
      ;;
    --providers)
      [ $# -gt 2 ] || die "$1 needs two numbers"
      args+=("$1" "$2" "$3")
      shift 2
      ;;
    -h | --help)
      print_help
      exit 0
      ;;
    *) die "unknown argument $1, see --help" ;;
  esac
  shift
done

ROLLCALL_BIN=${ROLLCALL_BIN:-$(optimised_program)}
[[ " ${args[*]} " == *' --figures '* ]] || $is_flood || CLUSTER_TESTS_FLAGS=$(with_many_threads)
export ROLLCALL_BIN CLUSTER_TESTS_FLAGS
# The load program is optimised too, so that it is not slower than the nodes.
[ -n "${CHAOS_BIN:-}" ] || cargo build --release --locked -p cluster-tests --bin chaos >&2
if [ ${#sdks[@]} -gt 0 ]; then
  consumers=$(scripts/clients.sh "${sdks[@]}")
  while IFS= read -r line; do args+=(--consumer "$line"); done <<<"$consumers"
fi
if $is_gray || $is_flood; then
  needs nft nftables
  if $is_gray; then PATH=$(scripts/dns-clients.sh):$PATH; fi
  fleets=$(scripts/clients.sh java-1-fleet java-2-fleet)
  while IFS= read -r line; do args+=(--fleet "$line"); done <<<"$fleets"
fi

# Each node has its own namespace. One bridge connects them, also with the load in the namespace of this machine.
spaces=rollcall-$$ bridge=rc$$ driver=''
cleanup() {
  trap - EXIT
  # The nodes end together with the load program, also when it fails.
  if [ -n "$driver" ]; then
    kill "$driver" 2>/dev/null || true
    wait "$driver" 2>/dev/null || true
  fi
  if $has_cuts; then
    for i in 0 1 2; do
      # Ends remaining processes. Otherwise the namespace would continue without a name.
      ip netns pids "$spaces-$i" 2>/dev/null | xargs -r kill -9 2>/dev/null || true
      ip netns del "$spaces-$i" 2>/dev/null || true
    done
    ip link del "$bridge" 2>/dev/null || true
  fi
  # An interrupted flood leaves the cgroups of its nodes.
  [ -z "$driver" ] || rmdir /sys/fs/cgroup/{,cpu/}rollcall-chaos-"$driver"-* 2>/dev/null || true
}
trap cleanup EXIT
trap 'exit 130' INT TERM

if $has_cuts; then
  [ "$(id -u)" = 0 ] || die "network namespaces need root; use --quick without root"
  needs ip iproute2
  # A network that nothing else uses here. It depends on the process id, so that two runs differ.
  network=10.254.$(($$ % 250 + 1))
  ip link add "$bridge" type bridge
  ip address add "$network.254/24" dev "$bridge"
  ip link set "$bridge" up
  for i in 0 1 2; do
    ip netns add "$spaces-$i"
    ip link add "$bridge-$i" type veth peer name eth0 netns "$spaces-$i"
    ip link set "$bridge-$i" master "$bridge" up
    ip -n "$spaces-$i" address add "$network.$((i + 1))/24" dev eth0
    ip -n "$spaces-$i" link set lo up
    ip -n "$spaces-$i" link set eth0 up
  done
  args+=(--namespaces "$spaces=$network")
fi

# Each gRPC provider needs an open connection.
ulimit -n "$(ulimit -H -n)"
"${CHAOS_BIN:-$target/release/chaos}" "${args[@]}" &
driver=$!
status=0
wait "$driver" || status=$?
driver=''
exit "$status"
