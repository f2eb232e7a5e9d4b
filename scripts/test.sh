#!/usr/bin/env bash
# Runs the tests in layers, as CI does.
#
#   scripts/test.sh                the layers check, unit, build, cluster, hostile, golden, clients, chaos, deploy
#   scripts/test.sh --fast         only check and unit: checks of the sources, and tests that start no process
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

layers=(check unit build cluster hostile golden clients chaos deploy)
extra=(other-clients ecosystem chaos-full hostile-full soak image chart release sim)
only=() more=()
while [ $# -gt 0 ]; do
  case $1 in
    --fast) only=(check unit) ;;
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
[ ${#only[@]} -gt 0 ] || only=("${layers[@]}")
only+=("${more[@]}")

logs=$cache/logs
mkdir -p "$logs"
# The memory allocator is written in C.
needs cc gcc libc6-dev
needs make make
export CARGO_TERM_COLOR=never RUST_BACKTRACE=${RUST_BACKTRACE:-1}

# Builds all test programs at once, so that all layers share one build. Prints those whose `folder/name` matches, one a
# line: folder of the package, path of the program. The name of a library or binary is `lib` or `bin`.
programs() {
  cargo test --workspace --locked --no-run --message-format json-render-diagnostics >"$logs/programs.json" || return
  python3 - "$PWD" "$1" "$logs/programs.json" <<'PYTHON' | sort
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

run_check() { scripts/check; }

# Tests that start no node process: unit tests, property tests, the simulation, examples in documentation.
run_unit() {
  run_tests 'crates/.*|cluster-tests/(lib|bin)' --show-output
  # Members of this version and of a test-only next one replace each other, forwards and back.
  cargo test --locked -p rollcall-distro --features next-format --test replication --test formats
  cargo test --workspace --locked --doc
}

run_build() {
  [ -z "${ROLLCALL_BIN:-}" ] || return 0
  cargo build --locked --profile soak -p rollcall-server --bin rollcall
}

with_binary() {
  run_build
  export ROLLCALL_BIN=${ROLLCALL_BIN:-$target/soak/rollcall}
  "$@"
}

# Tests with real processes, except those in separate layers.
run_cluster() { with_binary run_tests 'cluster-tests/(?!lib$|bin$|hostile$|golden$|clients$|ecosystem$|soak$).*' --test-threads 4; }

# Attacks run one after the other. The other tests of this layer run beside them.
run_hostile() { with_binary run_tests 'cluster-tests/hostile' --show-output --test-threads 3; }

run_hostile-full() { with_binary run_tests 'cluster-tests/hostile' --ignored --nocapture; }

# The long tests mostly wait, so they run at the same time. Those that measure run alone.
run_soak() {
  with_binary run_tests 'cluster-tests/soak' --ignored --nocapture --test-threads 6
  with_binary run_tests 'cluster-tests/(many_clients|overload|persistent_load|configuration_load|tls)' --ignored --nocapture --test-threads 1
  # Twenty rounds of all crashes instead of two, and ten times the power cuts.
  STORE_FAULTS=120 STORE_CUTS=400 run_tests 'crates/consensus/(processes|disk_faults)'
}

# Many more seeds and inputs than by default. Prints their numbers.
run_sim() {
  run_tests 'crates/node/simulation|crates/consensus/group' --ignored --nocapture
  ROLLCALL_FUZZ_RUNS=1000000 run_tests 'crates/fuzz/mutate' --nocapture
}

run_golden() { with_binary run_tests 'cluster-tests/golden' --nocapture; }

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
run_deploy() { with_binary image_and_package; }
image_and_package() {
  local status=0 package log=$logs/package.log
  debian_system >/dev/null
  # Both mostly wait, so they run at the same time.
  test_package "$ROLLCALL_BIN" >"$log" 2>&1 &
  package=$!
  in_docker "$ROLLCALL_BIN" - || status=1
  wait "$package" || status=1
  cat "$log"
  return $status
}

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

passed=0 failed=0 broken=()
for layer in "${only[@]}"; do
  say "$layer"
  start=$SECONDS
  status=0
  # A separate shell, so that `set -e` works inside. Its output is shown and stored.
  bash -c "set -euo pipefail; $(declare -f); $(declare -p cache target logs); run_$layer" 2>&1 |
    tee "$logs/$layer.log" || status=$?
  read -r p f < <(count "$logs/$layer.log")
  passed=$((passed + p)) failed=$((failed + f))
  say "$layer: $p passed, $f failed, $((SECONDS - start)) s"
  if [ "$status" -ne 0 ]; then
    broken+=("$layer")
    # A layer that fails without a failed test (a build, a lint) counts as one failure.
    [ "$f" -gt 0 ] || failed=$((failed + 1))
    # After a failed check or build the other layers have no meaning.
    case $layer in check | build) break ;; esac
  fi
done

if [ ${#broken[@]} -gt 0 ]; then
  echo "failed: ${broken[*]} (output in .cache/logs)"
fi
echo "$passed passed, $failed failed"
[ ${#broken[@]} -eq 0 ]
