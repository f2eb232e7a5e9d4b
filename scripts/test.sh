#!/usr/bin/env bash
# Runs the tests in layers, as CI does.
#
#   scripts/test.sh                the layers build, tools, check, unit, simulation, cluster, golden, clients, chaos,
#                                  library, deploy, chart, native, monitoring, console, timed, hostile
#   scripts/test.sh --fast         only check, unit and simulation: checks of the sources, and tests that start no node
#   scripts/test.sh --all          the default layers and all below; many hours. Run it before each release
#   scripts/test.sh --clients      also other-clients: the official clients of Java, Go, Node and Rust, and the admin SDK
#   scripts/test.sh --ecosystem    also ecosystem: applications of Spring Cloud Alibaba and Dubbo
#   scripts/test.sh --outside      also outside: Schemathesis judges a node by its OpenAPI document, and rustdoc the comments
#   scripts/test.sh --console      also console-long: all tests of the console, also with a million instances
#   scripts/test.sh --deploy       also deploy-full: the Debian package under systemd, and manifests for Nacos; needs root
#   scripts/test.sh --chaos        also chaos-full: all faults, under a larger load and with cut networks; needs root
#   scripts/test.sh --hostile      also hostile-full: more attacks, and all at once for five minutes beside 2,000 honest clients
#   scripts/test.sh --soak         also soak: more load, and tests of several minutes; about half an hour
#   scripts/test.sh --kubernetes   also kubernetes: the chart on a real Kubernetes; needs root, cgroup v1 and micromamba
#   scripts/test.sh --release      also release: builds a release, and installs each of its files, and by cargo; needs root
#   scripts/test.sh --image        also image: builds the image from a clone, with cargo in a container; needs root
#   scripts/test.sh --upgrade      also upgrade: rolling upgrades from earlier releases, and to a test-only next format
#   scripts/test.sh --rnacos       also rnacos: builds r-nacos, and runs the scenarios of the Rust client against it
#   scripts/test.sh --migration    also migration: applications move from your Nacos, and back. --all has it only with
#                                  NACOS_ADDRESSES (cluster-tests/ecosystem/README.md)
#   scripts/test.sh --sim          also sim: many seeds of the simulations and a million inputs for each decoder; hours
#   scripts/test.sh --only NAME    one layer (repeatable)
#
# The script installs everything that it needs besides Rust (packages of Python and Node, Chromium; a JDK and
# Maven for --ecosystem). If an installation fails, the test fails. A layer that needs root or Docker is skipped without
# them, and the script says why. With CI=true such a layer fails instead.
# ROLLCALL_BIN names the program under test. Without it, the tests build the program first (profile `suite`).
# .cache/logs has the output of every layer. The last line counts tests: `N passed, N failed`.
source "$(dirname "$0")/lib.sh"

layers=(build tools check unit simulation cluster golden clients chaos library deploy chart native monitoring console timed hostile)
flagged=(other-clients ecosystem outside console-long deploy-full chaos-full hostile-full soak image kubernetes release upgrade rnacos sim)
extra=("${flagged[@]}" migration renew-instructions)
only=() more=()
while [ $# -gt 0 ]; do
  case $1 in
    --fast) only=(check unit simulation) ;;
    --all) more=("${flagged[@]}" ${NACOS_ADDRESSES:+migration}) ;;
    --clients) more+=(other-clients) ;;
    --console) more+=(console-long) ;;
    --deploy | --chaos | --hostile) more+=("${1#--}-full") ;;
    --ecosystem | --outside | --soak | --kubernetes | --release | --image | --upgrade | --rnacos | --sim) more+=("${1#--}") ;;
    --migration) more+=(migration) ;;
    --chart) ;; # The layer runs by default.
    --only)
      [ $# -gt 1 ] || die "--only needs a name: ${layers[*]} ${extra[*]}"
      [[ " ${layers[*]} ${extra[*]} " == *" $2 "* ]] || die "unknown layer $2, there are: ${layers[*]} ${extra[*]}"
      only+=("$2")
      shift
      ;;
    -h | --help)
      print_help
      exit 0
      ;;
    *) die "unknown argument $1, see --help" ;;
  esac
  shift
done

logs=$cache/logs
mkdir -p "$logs"
# Has what the layers of this run share: the list of test programs, and results. In memory, if there is room.
work=$(mktemp -d)
if read -r free options < <(findmnt -bnf -o AVAIL,OPTIONS /dev/shm) && ((free > 4 << 30)) && [[ $options != *noexec* ]]; then
  rmdir "$work"
  work=$(mktemp -d -p /dev/shm)
fi
background=''
trap '[ -z "$background" ] || kill -- "-$background"; rm -rf "$work"' EXIT
# Some tests open thousands of sockets.
ulimit -n "$(ulimit -H -n)"
# The memory allocator is written in C.
needs cc gcc libc6-dev
needs make make
export CARGO_TERM_COLOR=never RUST_BACKTRACE=${RUST_BACKTRACE:-1}

# compile PART: builds `cluster`, which is all that tests with real nodes need, or `all`. The first part runs while the
# rest compiles.
compile() {
  local list targets=(--bins --tests --examples)
  [ "$1" = all ] || targets=(--bins --test={cluster,native,golden,clients,timed,hostile})
  [ ! -f "$work/$1.json" ] || return 0
  list=$(mktemp -p "$work") # Two layers may get here at the same time.
  cargo_suite build --message-format json-render-diagnostics "${targets[@]}" >"$list" || return
  mv "$list" "$work/$1.json"
}

# programs PATTERN: builds test programs, and prints those whose `folder/name` matches, one a line: folder of the package,
# path of the program. The name of a library or binary is `lib` or `bin`.
programs() {
  local part=all
  [[ $1 != cluster-tests/* || $1 == */long ]] || part=cluster
  compile "$part" || return
  python3 - "$PWD" "$1" "$work/$part.json" <<'PYTHON' | sort
import json, os, re, sys
root, wanted, path = sys.argv[1:]
for message in map(json.loads, open(path, encoding="utf-8")):
    if message.get("reason") == "compiler-artifact" and message["executable"] and message["profile"]["test"]:
        folder = os.path.dirname(message["manifest_path"])
        target = message["target"]
        name = target["name"] if target["kind"] == ["test"] else target["kind"][0]
        if re.fullmatch(wanted, f"{os.path.relpath(folder, root)}/{name}"):
            print(folder, message["executable"], sep="\t")
PYTHON
}

# run_tests PATTERN ARGUMENTS...: runs all test programs of `programs PATTERN`, also after one has failed
run_tests() {
  local pattern=$1 list folder program status=0
  shift
  list=$(programs "$pattern")
  [ -n "$list" ] || die "no test program matches $pattern"
  while IFS=$'\t' read -r folder program; do
    printf '\n     Running %s of %s\n' "$(basename "${program%-*}")" "$(basename "$folder")"
    (cd "$folder" && "$program" "$@" </dev/null) || status=1
  done <<<"$list"
  return $status
}

# both FIRST SECOND: runs two functions at the same time. Shows the output of the second one afterwards.
both() {
  local status=0 second
  "$2" >"$work/$2.log" 2>&1 &
  second=$!
  "$1" &
  wait $! || status=1
  wait "$second" || status=1
  cat "$work/$2.log"
  return $status
}

# Exit code of a layer that this machine cannot run.
cannot_run=77

# What keeps this machine from running containers and making namespaces. Prints nothing if it can.
lack_of_root() {
  if [ "$(id -u)" != 0 ]; then
    echo "it needs root"
  elif ! unshare --net --mount --pid --fork true 2>/dev/null; then
    echo "it needs namespaces for Docker and its networks, and this machine allows none"
  fi
}

# Ends a layer on a machine without root or namespaces.
needs_root() { skip_for "$(lack_of_root)"; }

# skip_for LACK: ends a layer, unless the machine lacks nothing
skip_for() {
  local lack=$1
  [ -n "$lack" ] || return 0
  [ "${CI:-}" != true ] || die "CI must run this layer, but $lack"
  echo "skipped: $lack"
  exit "$cannot_run"
}

# The checks of scripts/check but rustdoc and the console's unit tests. clippy uses the build of the tests. Also runs the
# examples in the documentation.
run_check() {
  local findings
  scripts/check fmt tidy scripts deny
  scripts/console lint
  scripts/console verify
  compile all
  say "check: clippy"
  # The build has run clippy (see rustc-for-tests), and cargo repeats its findings.
  findings=$(cargo_suite build --quiet --bins --tests --examples 2>&1) || true
  [ -z "$findings" ] || die "the compiler or clippy has findings:"$'\n'"$findings"
  say "check: doc"
  cargo_suite test --doc
}

# Unit tests, property tests, and the store with real files.
run_unit() {
  needs pytest python3-pytest
  unit_tests --show-output --skip _in_time
  PYTHONDONTWRITEBYTECODE=1 pytest -q -p no:cacheprovider bench/test_compare.py | sed -E 's/^([0-9]+ (passed|failed))/bench: \1/'
  scripts/console unit
}
unit_tests() { run_tests "(?!($in_virtual_time|crates/client/servers)\$)(crates/.*|cluster-tests/(lib|bin))" "$@"; }

# The Rust client with real nodes, and its examples.
run_library() { with_binary run_tests 'crates/client/servers' --test-threads 4; }

# Tests that compute for long and never look at a real clock.
in_virtual_time='crates/((core|distro|node|mirror|rollout)/.*|server/ring|client/simulation)'
run_simulation() { run_tests "$in_virtual_time" --show-output; }

run_build() { compile cluster; }

with_binary() {
  compile cluster
  export ROLLCALL_BIN=${ROLLCALL_BIN:-$target/suite/rollcall} CHAOS_BIN=$target/suite/chaos
  "$@"
}

# with_program COMMAND...: runs a command with the program under test as its last argument
with_program() { "$@" "$ROLLCALL_BIN"; }

# As with_binary, for layers that measure: the program is fully optimised.
with_fast_binary() {
  [ -n "${ROLLCALL_BIN:-}" ] || build_soak
  export ROLLCALL_BIN=${ROLLCALL_BIN:-$target/soak/rollcall}
  "$@"
}

# Prepares what later layers would have to build or install first.
run_tools() {
  scripts/clients.sh >/dev/null
  scripts/console types
  chromium_program >/dev/null
  scripts/dns-clients.sh >/dev/null
  scripts/identity-providers.sh slapd >/dev/null
  scripts/identity-providers.sh oidc >/dev/null
  helm_program >/dev/null
  [ -n "$(lack_of_root)" ] || debian_system >/dev/null
}

# Tests with real nodes. Most of them wait, so eight run at a time.
run_cluster() { with_binary run_tests 'cluster-tests/cluster' --test-threads 8 --skip _in_time; }

# The native API, the journal and the command line, with real nodes.
run_native() {
  needs pytest python3-pytest
  needs script bsdutils
  with_binary run_tests 'cluster-tests/native' --test-threads 6 --skip _as_root
}

# Prometheus judges the alert rules and the dashboard.
run_monitoring() { with_binary with_program scripts/monitoring.sh; }

run_outside() {
  with_binary with_program scripts/api-schema.sh
  scripts/check doc
}

run_console() { with_binary scripts/console-test.sh; }
run_console-long() { scripts/console-test.sh --long; }

# Tests that bound a latency, and tests that keep the processors busy.
run_timed() {
  local status=0
  needs valgrind valgrind
  with_binary run_tests 'cluster-tests/cluster' --test-threads 4 _in_time || status=1
  unit_tests _in_time || status=1
  run_tests 'cluster-tests/timed' --test-threads 1
  return $status
}

# Writes the instruction counts of today as the baseline of the layer `timed`.
run_renew-instructions() {
  needs valgrind valgrind
  RENEW_INSTRUCTIONS=1 with_binary run_tests 'cluster-tests/timed' --nocapture instructions::
}

# An attack compares response times with those before it, so no other test may begin beside it.
run_hostile() { with_binary run_tests 'cluster-tests/hostile' --show-output --test-threads 1; }

run_hostile-full() { with_fast_binary run_tests 'cluster-tests/hostile' --ignored --nocapture --test-threads 1; }

# The long tests mostly wait, so they run at the same time. Those that measure run alone.
run_soak() {
  with_fast_binary run_tests 'cluster-tests/long' --ignored --nocapture --test-threads 6 soak::
  run_tests 'cluster-tests/(timed|cluster)' --ignored --nocapture --test-threads 1 many_clients:: overload:: memory:: tls::
  # Optimise the clients too. Otherwise these tests measure the clients instead of the nodes.
  cargo test --locked --profile soak -p cluster-tests --test timed -- --ignored --nocapture --test-threads 1 _load::
  run_tests 'cluster-tests/native' --ignored --nocapture --test-threads 1 configurations::scale events::cost rollouts::cost ai::cost logins::cost
  run_tests 'crates/journal/lib' --ignored --nocapture
  # Twenty rounds of all crashes instead of two, and ten times the power cuts.
  STORE_ROUNDS=20 STORE_CUTS=400 run_tests 'crates/consensus/(processes|disk_faults)'
}

# Many more seeds and inputs than by default. Prints their numbers.
run_sim() {
  run_tests 'crates/(node|client)/simulation|crates/consensus/group' --ignored --nocapture
  MIRROR_SEEDS=2000 run_tests 'crates/mirror/simulation' random_runs::
  ROLLOUT_SEEDS=20000 run_tests 'crates/rollout/simulation' no_fault
  ROLLCALL_FUZZ_RUNS=1000000 run_tests 'crates/fuzz/mutate' --nocapture
}

# The replay has limits of time, so the tests that compute do not run beside it.
run_golden() { with_binary run_tests 'cluster-tests/golden' --nocapture --test-threads 1; }

run_clients() {
  scripts/clients.sh >/dev/null
  with_binary run_tests 'cluster-tests/clients' --nocapture --test-threads 3
}

run_other-clients() {
  scripts/clients.sh --all >/dev/null
  with_binary run_tests 'cluster-tests/clients' --ignored --nocapture --test-threads 2
  run_tests 'cluster-tests/native' --ignored rollouts::python::
}

# At most four Java processes run at a time.
run_ecosystem() {
  scripts/ecosystem.sh >/dev/null
  with_binary run_tests 'cluster-tests/long' --ignored --nocapture --test-threads 1 ecosystem:: --skip migration::
  scripts/identity-providers.sh keycloak >/dev/null
  run_tests 'cluster-tests/native' --ignored logins::keycloak::
}

run_migration() {
  [ -n "${NACOS_ADDRESSES:-}" ] || die "set NACOS_ADDRESSES, see cluster-tests/ecosystem/README.md"
  local skipped=()
  if [ -z "${NACOS_RESTART:-}" ]; then
    echo "without NACOS_RESTART, no node of Nacos restarts"
    skipped=(--skip a_nacos_node_restarts)
  fi
  scripts/ecosystem.sh >/dev/null
  with_binary run_tests 'cluster-tests/long' --ignored --nocapture --test-threads 1 ecosystem::migration:: mirror:: "${skipped[@]}"
}

# Runs two quick scenarios. Then checks that the checker finds nodes that serve too early.
run_chaos() {
  with_binary scripts/chaos.sh --quick --scenario rolling --scenario kill
  local log=$logs/chaos-without-gate.log
  if scripts/chaos.sh --quick --without-gate --scenario slow-start >"$log" 2>&1 || ! grep -q '^slow-start: short lists: ' "$log"; then
    echo "chaos: 0 passed, 1 failed; nodes served too early, and the checker did not find it"
    return 1
  fi
  echo "chaos: 1 passed, 0 failed; nodes served too early, and the checker found it"
}

run_chaos-full() {
  needs_root
  scripts/chaos.sh
}

run_rnacos() {
  local program
  program=$(rnacos_program dev)
  RNACOS_BIN=$program run_tests 'crates/client/servers' --ignored --nocapture rnacos::
}

# 9fd9bf0 is the oldest release whose members work beside today's.
run_upgrade() {
  # Members of this version and of a test-only next one replace each other, forwards and back.
  cargo_suite test --features rollcall-distro/next-format --test replication --test formats
  CLUSTER_TESTS_FORMER_PROGRAM=$(release_program 9fd9bf0)
  export CLUSTER_TESTS_FORMER_PROGRAM
  CLUSTER_TESTS_PREVIOUS_PROGRAM=$(release_program 9b1b697)
  export CLUSTER_TESTS_PREVIOUS_PROGRAM
  with_binary run_tests 'cluster-tests/(cluster|native)' --ignored rolling_upgrade:: naming::members:: webhooks::previous_release:: \
    bridge::preflight::
}

# The compose cluster and the files of a release, with a Docker engine that the script starts, and tests in namespaces.
run_deploy() {
  needs_root
  needs ip iproute2
  with_binary run_tests 'cluster-tests/native' _as_root
  DPKG_DEB_COMPRESSOR_TYPE=none scripts/release.sh --program "$ROLLCALL_BIN" --into "$work/dist"
  RELEASE_FILES=$work/dist in_docker "$ROLLCALL_BIN" - image release
}

run_deploy-full() {
  needs_root
  debian_system >/dev/null
  with_binary both manifest_tests package_tests
}
manifest_tests() { in_docker "$ROLLCALL_BIN" - manifests; }
package_tests() { test_package "$ROLLCALL_BIN"; }

# in_docker PROGRAM NEXT GROUP...: runs these groups of cluster-tests/deploy/run.py, with images that have these programs
in_docker() {
  local python
  needs curl curl
  python=$(venv client-grpc cluster-tests/clients/python/requirements-grpc.txt)/bin/python
  scripts/docker-engine.sh "$1" "$2" "$python" cluster-tests/deploy/run.py "${@:3}"
}

# Builds the test-only version that speaks a newer format to other members, beside the program under test.
next_version() {
  local built=$target/soak/rollcall
  [ ! -f "$built" ] || cp --preserve=timestamps "$built" "$built-kept"
  cargo build --locked --profile soak -p rollcall-server -p rollcall-distro --bin rollcall --features rollcall-distro/next-format
  rm -f "$built-next" # Otherwise mv refuses a second link to the same file.
  mv "$built" "$built-next"
  [ ! -f "$built-kept" ] || mv "$built-kept" "$built"
}

# The tests of the image, but the Dockerfile builds the program from a clone. Also updates a cluster to a next version.
run_image() {
  needs_root
  next_version
  clone=$(mktemp -d)
  trap 'rm -rf "$clone"' EXIT
  git clone --quiet . "$clone/rollcall"
  ln -s "$cache" "$clone/rollcall/.cache"
  cd "$clone/rollcall"
  in_docker - "$target/soak/rollcall-next" image manifests
}

# test_package PROGRAM: installs the Debian package with this program in a container with systemd. Needs root.
test_package() {
  local system
  system=$(debian_system)
  needs systemd-nspawn systemd-container
  python3 cluster-tests/deploy/package.py "$system" "$1"
}

run_release() {
  needs_root
  dir=$(mktemp -d)
  trap 'rm -rf "$dir"' EXIT
  scripts/release.sh --into "$dir"
  (cd "$dir" && sha256sum --check --quiet SHA256SUMS && tar -xzf rollcall-[0-9]*-linux-*.tar.gz --strip-components 1)
  unshare --net python3 cluster-tests/deploy/archive.py "$dir/rollcall"
  test_package "$dir/rollcall"
  RELEASE_FILES=$dir in_docker "$dir/rollcall" - release
  installs_with_cargo "$dir/installed"
}

# installs_with_cargo ROOT: installs the last commit from outside, and lets it serve
installs_with_cargo() {
  local url=file://$PWD
  (cd / && cargo install --locked --git "$url" --root "$1" rollcall-server)
  unshare --net python3 cluster-tests/deploy/installed.py "$1/bin/rollcall" "$(git rev-parse --short=7 HEAD)"
}

# Tests of the Helm chart without Kubernetes. Those with real nodes need root.
run_chart() {
  local helm python
  helm=$(helm_program)
  python=$(venv chart cluster-tests/deploy/requirements-chart.txt)/bin/python
  HELM=$helm "$python" -B cluster-tests/deploy/chart_guards.py
  needs_root
  with_binary chart_tests "$helm" "$python"
}
chart_tests() { HELM=$1 unshare --net --mount "$2" -B cluster-tests/deploy/chart.py "$ROLLCALL_BIN"; }

run_kubernetes() {
  needs_root
  skip_for "$(scripts/mini-cluster.sh lack)"
  scripts/kubernetes.sh
}

# Counts passed and failed tests in a log, from the last lines of cargo, tidy and the scripts.
count() {
  awk '/^test result:/ || /^tidy self-test: [0-9]+ passed/ || /^[a-z-]+: [0-9]+ passed/ {
         for (i = 2; i <= NF; i++) { if ($i ~ /^passed/) p += $(i - 1); if ($i ~ /^failed/) f += $(i - 1) }
       } END { print p + 0, f + 0 }' "$1"
}

# layer NAME [PREFIX...]: runs a layer and notes its result. Shows and stores its output.
layer() {
  local name=$1 start=$SECONDS status=0 passed failed TIMEFORMAT='%0U %0S' user system
  say "$name"
  # A separate shell, so that `set -e` works inside.
  {
    time "${@:2}" bash -c "set -euo pipefail; $(declare -f); $(declare -p cache target logs work cannot_run in_virtual_time); run_$name" 2>&1 |
      tee "$logs/$name.log" || status=$?
  } 2>"$work/$name.time"
  read -r user system <"$work/$name.time"
  if [ "$status" -eq "$cannot_run" ]; then
    echo "$name: $(tail -n 1 "$logs/$name.log")" >>"$work/skipped"
    return
  fi
  read -r passed failed < <(count "$logs/$name.log")
  # A layer that fails without a failed test (a build, a lint) counts as one failure.
  [ "$status" -eq 0 ] || [ "$failed" -gt 0 ] || failed=1
  echo "$name $passed $failed $((SECONDS - start)) $((user + system))" >>"$work/results"
  say "$name: $passed passed, $failed failed, $((SECONDS - start)) s"
}

# with_nodes NAME: runs a layer. An fsync can take seconds beside a compiler, so tests keep their files in memory. Docker
# needs a real disk.
with_nodes() {
  case $1 in
    build | tools | deploy) layer "$1" ;;
    *) layer "$1" env TMPDIR="$work" ;;
  esac
}

# side_by_side FIRST SECOND: runs two layers at the same time. Shows the output of the second one afterwards.
side_by_side() {
  with_nodes "$2" >"$work/second.log" 2>&1 </dev/null &
  local second=$!
  with_nodes "$1"
  wait "$second"
  cat "$work/second.log"
}

# when_idle NAME...: starts layers that only get the processor time which the others leave while they wait. They may stall
# for many seconds, so tests with a short timeout do not belong in them.
when_idle() {
  set -m # Gives them their own process group, which ends with this script.
  (
    for name; do layer "$name" chrt --idle 0 >"$work/$name.idle" 2>&1 & done
    wait
  ) </dev/null &
  background=$!
  set +m
}

wait_for_idle() {
  wait "$background"
  background=''
  cat "$work"/*.idle
}

touch "$work/results"
failed_layers() { awk '$3 > 0 { print $1 }' "$work/results"; }

# plain_log NAME: the output of a layer without colours, which some tools write in CI also to a pipe
plain_log() { sed 's/\x1b\[[0-9;]*m//g' "$logs/$1.log"; }

# Ends the script. Repeats the reasons of failures, because CI may show only the end of the output.
finish() {
  local name failure='. FAILED$|^ FAIL |panicked at'
  for name in $(failed_layers); do
    say "failed: $name (output in .cache/logs/$name.log)"
    plain_log "$name" | grep -a -E -A 6 "^(Error|error|FAILED)|$failure" | cut -c 1-300 | tail -n 60 || true
  done
  for name in $(failed_layers); do
    { plain_log "$name" | grep -a -E "$failure" || plain_log "$name" | tail -n 3; } |
      cut -c 1-300 | sed -n "1,10s/^/failed in $name: /p"
  done
  [ ! -f "$work/skipped" ] || cat "$work/skipped"
  awk '{ printf "%-14s %5d s, %5d s of CPU time\n", $1, $4, $5; passed += $2; failed += $3 }
       END { print passed + 0 " passed, " failed + 0 " failed"; exit failed > 0 }' "$work/results"
  exit
}

if [ ${#only[@]} -eq 0 ]; then
  side_by_side build tools
  [ -z "$(failed_layers)" ] || finish
  when_idle simulation check
  with_nodes cluster
  side_by_side golden chaos
  side_by_side clients deploy
  side_by_side native monitoring
  side_by_side console chart
  side_by_side unit library
  wait_for_idle
  # These tests compare response times, so nothing runs beside them.
  with_nodes timed
  layer hostile
fi
for name in "${only[@]}" "${more[@]}"; do layer "$name"; done
finish
