#!/usr/bin/env bash
# Runs the tests in layers, as CI does.
#
#   scripts/test.sh                the layers build, tools, check, unit, simulation, cluster, golden, clients, chaos,
#                                  deploy, hostile
#   scripts/test.sh --fast         only check, unit and simulation: checks of the sources, and tests that start no node
#   scripts/test.sh --clients      also other-clients: the official clients of Java, Go and Node
#   scripts/test.sh --ecosystem    also ecosystem: applications of Spring Cloud Alibaba and Dubbo
#   scripts/test.sh --chaos        also chaos-full: nodes under a larger load and cut networks; needs root
#   scripts/test.sh --hostile      also hostile-full: all attacks at once for five minutes, beside 2,000 honest clients
#   scripts/test.sh --soak         also soak: tests of several minutes, about half an hour
#   scripts/test.sh --chart        also chart: the Helm chart, with helm built from its source; needs root
#   scripts/test.sh --release      also release: builds a release, and tests its program as a package; needs root
#   scripts/test.sh --image        also image: builds the image from a clone, with cargo in a container; needs root
#   scripts/test.sh --sim          also sim: many seeds of the simulations and a million inputs for each decoder, an hour
#   scripts/test.sh --only NAME    one layer (repeatable)
#
# The script installs everything that it needs besides Rust (python3-venv, Python packages; a JDK and Maven for
# --ecosystem). If an installation fails, the test fails; nothing is skipped.
# ROLLCALL_BIN names the program under test. Without it, the tests build the program first (profile `soak`).
# .cache/logs has the output of every layer. The last line counts tests: `N passed, N failed`.
source "$(dirname "$0")/lib.sh"

layers=(build tools check unit simulation cluster golden clients chaos deploy hostile)
extra=(other-clients ecosystem chaos-full hostile-full soak image chart release sim)
only=() more=()
while [ $# -gt 0 ]; do
  case $1 in
    --fast) only=(check unit simulation) ;;
    --clients) more+=(other-clients) ;;
    --ecosystem) more+=(ecosystem) ;;
    --chaos) more+=(chaos-full) ;;
    --hostile) more+=(hostile-full) ;;
    --soak) more+=(soak) ;;
    --chart) more+=(chart) ;;
    --release) more+=(release) ;;
    --image) more+=(image) ;;
    --sim) more+=(sim) ;;
    --only)
      [ $# -gt 1 ] || die "--only needs a name: ${layers[*]} ${extra[*]}"
      [[ " ${layers[*]} ${extra[*]} " == *" $2 "* ]] || die "unknown layer $2, there are: ${layers[*]} ${extra[*]}"
      only+=("$2")
      shift
      ;;
    -h | --help)
      sed -n '2,/^source/{/^source/d;s/^# \{0,1\}//;p}' "$0"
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

# Builds all test programs at once, so that all layers share one build. Prints those whose `folder/name` matches, one a
# line: folder of the package, path of the program. The name of a library or binary is `lib` or `bin`.
programs() {
  if [ ! -f "$work/programs.json" ]; then
    cargo test --workspace --locked --no-run --message-format json-render-diagnostics >"$work/programs.new" || return
    mv "$work/programs.new" "$work/programs.json"
  fi
  python3 - "$PWD" "$1" "$work/programs.json" <<'PYTHON' | sort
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

run_check() { scripts/check; }

# Unit tests, property tests, and the store with real files.
run_unit() { run_tests "(?!($in_virtual_time)\$)(crates/.*|cluster-tests/(lib|bin))" --show-output; }

# Tests that compute for long and never look at a real clock. Also the examples in the documentation.
in_virtual_time='crates/(node/simulation|server/ring|distro/.*)'
run_simulation() {
  run_tests "$in_virtual_time" --show-output
  # Members of this version and of a test-only next one replace each other, forwards and back.
  cargo test --locked -p rollcall-distro --features next-format --test replication --test formats
  cargo test --workspace --locked --doc
}

# Each build has long steps that use one core only.
run_build() { both build_tests build_binary; }
build_tests() { programs '.*' >/dev/null; }
build_binary() {
  [ -n "${ROLLCALL_BIN:-}" ] || cargo build --locked --profile soak -p rollcall-server --bin rollcall
}

with_binary() {
  build_binary
  export ROLLCALL_BIN=${ROLLCALL_BIN:-$target/soak/rollcall}
  "$@"
}

# Prepares what later layers would have to build or install first.
run_tools() {
  scripts/clients.sh >/dev/null
  cargo build --locked --profile soak -p cluster-tests --bin chaos
  debian_system >/dev/null
}

# Tests with real processes, except those in separate layers. Most of them wait, so two programs run at a time. Each heavy test
# keeps the processors busy and has limits of time, so the heavy tests run one after the other.
heavy='many_clients|memory|overload|.*_load'
run_cluster() {
  local status=0
  with_binary build_tests
  both light_tests_a_to_n light_tests_o_to_z || status=1
  run_tests "cluster-tests/($heavy)" --test-threads 1
  return $status
}
light_tests() { run_tests "cluster-tests/(?!(lib|bin|hostile|golden|clients|ecosystem|soak|$heavy)\$)$1.*" --test-threads 4; }
light_tests_a_to_n() { light_tests '[a-n]'; }
light_tests_o_to_z() { light_tests '[^a-n]'; }

# Attacks run one after the other. The other tests of this layer run beside them.
run_hostile() { with_binary run_tests 'cluster-tests/hostile' --show-output --test-threads 3; }

run_hostile-full() { with_binary run_tests 'cluster-tests/hostile' --ignored --nocapture; }

# The long tests mostly wait, so they run at the same time. Those that measure run alone.
run_soak() {
  with_binary run_tests 'cluster-tests/soak' --ignored --nocapture --test-threads 6
  with_binary run_tests 'cluster-tests/(many_clients|overload|tls)' --ignored --nocapture --test-threads 1
  # Optimise the clients too. Otherwise these tests measure the clients instead of the nodes.
  cargo test --locked --profile soak -p cluster-tests --test persistent_load --test configuration_load -- \
    --ignored --nocapture --test-threads 1
  # Twenty rounds of all crashes instead of two, and ten times the power cuts.
  STORE_ROUNDS=20 STORE_CUTS=400 run_tests 'crates/consensus/(processes|disk_faults)'
}

# Many more seeds and inputs than by default. Prints their numbers.
run_sim() {
  run_tests 'crates/node/simulation|crates/consensus/group' --ignored --nocapture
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
}

# At most four Java processes run at a time.
run_ecosystem() {
  scripts/ecosystem.sh >/dev/null
  with_binary run_tests 'cluster-tests/ecosystem' --ignored --nocapture --test-threads 1
}

# Runs the quick scenarios. Then checks that the checker finds nodes that serve too early.
run_chaos() {
  with_binary scripts/chaos.sh --quick
  local log=$logs/chaos-without-gate.log
  if scripts/chaos.sh --quick --without-gate --scenario rolling >"$log" 2>&1 || ! grep -q '^rolling: .*lists: ' "$log"; then
    echo "chaos: 0 passed, 1 failed; nodes served too early, and the checker did not find it"
    return 1
  fi
  echo "chaos: 1 passed, 0 failed; nodes served too early, and the checker found it"
}

run_chaos-full() { with_binary scripts/chaos.sh; }

# Tests of the image and of compose files, with a Docker engine that the script starts. Needs root.
run_deploy() {
  debian_system >/dev/null
  with_binary both image_tests package_tests
}
image_tests() { in_docker "$ROLLCALL_BIN" -; }
package_tests() { test_package "$ROLLCALL_BIN"; }

# in_docker PROGRAM NEXT: runs the tests with images that have these programs
in_docker() {
  local python
  python=$(venv client-grpc cluster-tests/clients/python/requirements-grpc.txt)/bin/python
  scripts/docker-engine.sh "$@" "$python" cluster-tests/deploy/run.py
}

# Builds the test-only version that speaks a newer format to other members, beside the program under test.
next_version() {
  local built=$target/soak/rollcall
  [ ! -f "$built" ] || cp --preserve=timestamps "$built" "$built-kept"
  cargo build --locked --profile soak -p rollcall-server --bin rollcall --features rollcall-distro/next-format
  rm -f "$built-next" # Otherwise mv refuses a second link to the same file.
  mv "$built" "$built-next"
  [ ! -f "$built-kept" ] || mv "$built-kept" "$built"
}

# The same tests, but the Dockerfile builds the program from a clone. Also updates a cluster to a next version.
run_image() {
  next_version
  clone=$(mktemp -d)
  trap 'rm -rf "$clone"' EXIT
  git clone --quiet . "$clone/rollcall"
  ln -s "$cache" "$clone/rollcall/.cache"
  cd "$clone/rollcall"
  in_docker - "$target/soak/rollcall-next"
}

# test_package PROGRAM: installs the Debian package with this program in a container with systemd. Needs root.
test_package() {
  local system
  system=$(debian_system)
  needs systemd-nspawn systemd-container
  python3 cluster-tests/deploy/package.py "$system" "$1"
}

run_release() {
  dir=$(mktemp -d)
  trap 'rm -rf "$dir"' EXIT
  scripts/release.sh --into "$dir"
  (cd "$dir" && sha256sum --check --quiet SHA256SUMS && tar -xzf rollcall-*-linux-*.tar.gz --strip-components 1)
  unshare --net python3 cluster-tests/deploy/archive.py "$dir/rollcall"
  test_package "$dir/rollcall"
}

# Tests of the Helm chart. They build helm, which takes some minutes. Needs root.
run_chart() { with_binary chart_tests; }
chart_tests() {
  local helm python
  helm=$(helm_program)
  python=$(venv chart cluster-tests/deploy/requirements-chart.txt)/bin/python
  unshare --net --mount "$python" cluster-tests/deploy/chart.py "$helm" "$ROLLCALL_BIN"
}

# Counts passed and failed tests in a log, from the last lines of cargo, tidy, chaos and deploy.
count() {
  awk '/^test result:/ || /^tidy self-test: [0-9]+ passed/ || /^(chaos|deploy): [0-9]+ passed/ {
         for (i = 2; i <= NF; i++) { if ($i ~ /^passed/) p += $(i - 1); if ($i ~ /^failed/) f += $(i - 1) }
       } END { print p + 0, f + 0 }' "$1"
}

# layer NAME [PREFIX...]: runs a layer and notes its result. Shows and stores its output.
layer() {
  local name=$1 start=$SECONDS status=0 passed failed
  say "$name"
  # A separate shell, so that `set -e` works inside.
  "${@:2}" bash -c "set -euo pipefail; $(declare -f); $(declare -p cache target logs work heavy in_virtual_time); run_$name" 2>&1 |
    tee "$logs/$name.log" || status=$?
  read -r passed failed < <(count "$logs/$name.log")
  # A layer that fails without a failed test (a build, a lint) counts as one failure.
  [ "$status" -eq 0 ] || [ "$failed" -gt 0 ] || failed=1
  echo "$name $passed $failed $((SECONDS - start))" >>"$work/results"
  say "$name: $passed passed, $failed failed, $((SECONDS - start)) s"
}

# stage "LAYERS" "OTHERS": runs the layers in turn. The others only get the processor time that these leave while they wait.
stage() {
  local name
  set -m # Gives the others their own process group, which ends with this script.
  (for name in $2; do layer "$name" chrt --idle 0; done) </dev/null >"$work/others.log" 2>&1 &
  background=$!
  set +m
  # A sync can take seconds beside a compiler, so tests keep their files in memory. Docker needs a real disk.
  for name in $1; do
    if [ "$name" = deploy ]; then layer "$name"; else layer "$name" env TMPDIR="$work"; fi
  done
  wait "$background"
  background=''
  cat "$work/others.log"
}

failed_layers() { awk '$3 > 0 { print $1 }' "$work/results"; }

# Ends the script. Repeats the reasons of failures, because CI may show only the end of the output.
finish() {
  local name
  for name in $(failed_layers); do
    say "failed: $name (output in .cache/logs/$name.log)"
    grep -a -E -A 6 '^(Error|error|FAILED)|FAILED$|panicked at' "$logs/$name.log" | cut -c 1-300 | tail -n 60 || true
  done
  awk '{ printf "%-14s %5d s\n", $1, $4; passed += $2; failed += $3 }
       END { print passed " passed, " failed " failed"; exit failed > 0 }' "$work/results"
  exit
}

if [ ${#only[@]} -eq 0 ]; then
  layer build
  [ -z "$(failed_layers)" ] || finish
  export ROLLCALL_BIN=${ROLLCALL_BIN:-$target/soak/rollcall}
  stage "unit cluster golden" "tools"
  stage "clients chaos deploy" "check simulation"
  # These tests compare response times, so nothing runs beside them.
  layer hostile
fi
for name in "${only[@]}" "${more[@]}"; do layer "$name"; done
finish
