#!/usr/bin/env bash
# What each tier of scripts/test.sh runs. That script calls this one with the name of a tier.
# A tier goes on after a failed `step`. All other commands are set-up, and their failure ends it.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"
source scripts/steps.sh

# An fsync can take seconds on a busy disk, so tests keep their files in memory if there is room.
work=$(mktemp -d)
if read -r free options < <(findmnt -bnf -o AVAIL,OPTIONS /dev/shm) && ((free > 4 << 30)) && [[ $options != *noexec* ]]; then
  rmdir "$work"
  work=$(mktemp -d -p /dev/shm)
fi
on_disk=$(mktemp -d)
trap 'rm -rf "$work" "$on_disk"; report_steps' EXIT
cpus=$(scripts/cpus.sh)
# Most tests wait for nodes, so two run for each CPU. But the idle nodes that they share can take half of a single one.
test_threads=$((cpus > 1 ? 2 * cpus : 1))

# cargo_test ARGUMENT...: a step that runs tests. A part of the workspace would have other features, and compile its
# dependencies again.
cargo_test() {
  TMPDIR=$work RUST_TEST_THREADS=${RUST_TEST_THREADS:-$test_threads} step cargo test --workspace --locked --no-fail-fast "$@"
}

# all_tests ARGUMENT...: as cargo_test, with the tests of all tiers
all_tests() { cargo_test --features cluster-tests/all "$@"; }

# ignored_tests ARGUMENT... -- FILTER...: as all_tests, for ignored tests, one at a time and with their output
ignored_tests() { RUST_TEST_THREADS=${RUST_TEST_THREADS:-1} all_tests "$@" --ignored --nocapture; }

# counted COMMAND...: runs a check that prints no number of tests, and counts it as one
counted() {
  "$@"
  echo "check: 1 passed, 0 failed"
}

# with_program [ARGUMENT...]: with these arguments for cargo
with_program() {
  ROLLCALL_BIN=${ROLLCALL_BIN:-$(debug_program "$@")}
  export ROLLCALL_BIN
}

# For tiers that judge time and memory.
with_optimised_program() {
  ROLLCALL_BIN=${ROLLCALL_BIN:-$(optimised_program)}
  export ROLLCALL_BIN CLUSTER_TESTS_JUDGE_SPEED=true
}

# skip_for LACK: ends the tier, unless the machine lacks nothing
skip_for() {
  [ -n "$1" ] || return 0
  [ "${CI:-}" != true ] || die "CI must run this tier, but $1"
  echo "skipped: $1"
  exit 0
}

needs_root() {
  [ "$(id -u)" = 0 ] || skip_for "it needs root"
  unshare --net --mount --pid --fork true 2>/dev/null ||
    skip_for "it needs namespaces for Docker and its networks, and this machine allows none"
}

# === Without root ===

# compile_tests FEATURE: with this feature of cluster-tests, and without jemalloc, which is slow to build
compile_tests() { cargo test --workspace --locked --no-default-features --features "cluster-tests/$1" --no-run; }

# test_programs FOLDER...: prints an argument for cargo for each test program in these folders
test_programs() {
  find "$@" -maxdepth 2 -regex '.*/tests/[^/]*\(/main\)?\.rs' | sed -E 's,(/main)?\.rs$,,; s,.*/,--test=,' | sort -u
}

# workspace_tests FEATURE [FILTER...]: runs what compile_tests builds. The Python client and the replay of recordings wait for
# minutes, so they run beside the tests of the crates. Beside the other tests with nodes, or on one CPU, their nodes would starve.
workspace_tests() {
  local features=(--no-default-features --features "cluster-tests/$1") of_crates
  local waiting=(the_python_sdk_finds_its_way_over_grpc every_recorded_case_is_answered_as_recorded_or_as_listed)
  mapfile -t of_crates < <(test_programs crates/*/tests)
  scripts/clients.sh python-grpc >/dev/null
  compile_tests "$1"
  with_program --no-default-features
  cargo_test "${features[@]}" --test clients --test golden -- --exact "${waiting[@]}" >"$work/waiting.log" 2>&1 &
  ((cpus > 1)) || wait $!
  cargo_test "${features[@]}" --lib --bins "${of_crates[@]}" -- "${@:2}"
  wait $!
  cat "$work/waiting.log"
  cargo_test "${features[@]}" --test clients --test cluster --test golden --test native -- "${waiting[@]/#/--skip=}" "${@:2}"
}

tier_compile() { compile_tests python; }

# One seed of each simulation, and none of the long cases. Outside cluster-tests these are in modules named `slow`: a feature
# of a low crate would compile all crates above it again for the next tier.
tier_default() {
  export ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-1} STORE_ROUNDS=1 ROLLCALL_FUZZ_RUNS=5000
  workspace_tests python --skip slow::
}

tier_extended() {
  workspace_tests extended
  cargo_test --no-default-features --features cluster-tests/extended --doc
}

# The tests of `extended` that start no node.
tier_unit() {
  local programs
  mapfile -t programs < <(test_programs crates/*/tests | grep -v -x -e --test=servers)
  cargo_test --no-default-features --lib --bins "${programs[@]}"
}

test_scripts() {
  "$(venv pytest scripts/requirements/pytest.txt)/bin/python" -B -m pytest -q -p no:cacheprovider \
    bench/test_*.py scripts/test_*.py | sed -E 's/^([0-9]+ (passed|failed))/scripts: \1/'
}

tier_lint() {
  step scripts/check
  step test_scripts
}

tier_full() {
  with_program
  cargo_test --features cluster-tests/full --test cluster --test native --test hostile
  ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-4} cargo_test --test ring
}

tier_interop() {
  PATH=$PATH:$(venv pytest scripts/requirements/pytest.txt)/bin
  scripts/clients.sh --all >/dev/null
  scripts/dns-clients.sh >/dev/null
  scripts/identity-providers.sh slapd >/dev/null
  scripts/identity-providers.sh oidc >/dev/null
  with_program
  all_tests --test native -- balancers:: dns:: logins:: rollouts::python:: rollouts::layouts:: webhooks::events:: cli::recipes::
  ignored_tests --test native -- rollouts::python::
  RUST_TEST_THREADS=$cpus all_tests --test clients -- --include-ignored
  step python3 -B cluster-tests/clients/documented.py "$ROLLCALL_BIN" Java Go Python Node
  step python3 -B cluster-tests/clients/weights.py "$ROLLCALL_BIN" Java Go Python Node
  step scripts/monitoring.sh "$ROLLCALL_BIN"
  step scripts/api-schema.sh "$ROLLCALL_BIN"
  if unshare --mount true 2>/dev/null; then
    scripts/identity-providers.sh samba >/dev/null
    ignored_tests --test native -- logins::active_directory::
  else
    echo "skipped: Samba needs root and a mount namespace"
  fi
  RNACOS_BIN=$(rnacos_program dev)
  export RNACOS_BIN
  ignored_tests --test servers -- rnacos::
}

tier_console() {
  with_program
  step scripts/console-test.sh
}

prepare_site_clients() {
  scripts/clients.sh java-1 java-2 go python-grpc >/dev/null
  scripts/dns-clients.sh >/dev/null
}

tier_ecosystem() {
  scripts/ecosystem.sh >/dev/null
  scripts/identity-providers.sh keycloak >/dev/null
  prepare_site_clients
  with_program
  ignored_tests --test long -- ecosystem:: sites::drains:: --skip migration::
  ignored_tests --test native -- logins::keycloak:: configurations::spring::
  step python3 -B cluster-tests/clients/documented.py "$ROLLCALL_BIN" Spring Dubbo
  step python3 -B cluster-tests/clients/weights.py "$ROLLCALL_BIN" Spring Dubbo
  step python3 -B cluster-tests/ecosystem/recipes/run.py OrdersTest "$(scripts/ecosystem.sh)" "$ROLLCALL_BIN"
}

# Upgrades roll from the previous release only. Recordings test what older ones have stored, in the tier `extended`.
tier_upgrade() {
  step scripts/semver.sh
  with_previous_program
  with_refused_program
  with_program
  RUST_TEST_THREADS=$cpus ignored_tests --test cluster --test native -- rolling_upgrade:: previous_release:: refused_release::
  # Members of this version and of a test-only next one replace each other, forwards and back.
  ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-60} step cargo test --locked -p rollcall-distro --features next-format --test replication --test formats
}

tier_migration() {
  [ -n "${NACOS_ADDRESSES:-}" ] || die "set NACOS_ADDRESSES, see cluster-tests/ecosystem/README.md"
  local skipped=()
  if [ -z "${NACOS_RESTART:-}" ]; then
    echo "skipped: without NACOS_RESTART, no node of Nacos restarts"
    skipped=(--skip a_nacos_node_restarts)
  fi
  scripts/ecosystem.sh >/dev/null
  with_program
  ignored_tests --test long -- ecosystem::migration:: mirror:: "${skipped[@]}"
}

tier_comparison() {
  [ -n "${NACOS_ADDRESSES:-}" ] || die "set NACOS_ADDRESSES, see cluster-tests/golden/README.md"
  with_program
  ignored_tests --test golden -- sequences::
}

# The archive has an unoptimised program.
test_windows_archive() {
  local program python
  program=$(scripts/cross.sh build x86_64-pc-windows-gnu dev)
  python=$(venv client-grpc cluster-tests/clients/python/requirements-grpc.txt)/bin/python
  scripts/release.sh --program "$program" --into "$on_disk"
  TMPDIR=$work scripts/wine.sh "$python" -B cluster-tests/windows/run.py "$on_disk"/rollcall-*-windows-x86_64.zip
}

# The library cluster-tests sends signals, so Windows does not have it.
tier_platforms() {
  step counted scripts/cross.sh check aarch64-apple-darwin cluster-tests
  step counted scripts/cross.sh check x86_64-pc-windows-msvc
  # The fuzz targets use our crates, but have a workspace of their own.
  needs c++ g++
  cp Cargo.lock fuzz/Cargo.lock
  step counted cargo check --manifest-path fuzz/Cargo.toml --target-dir "$target/standalone"
  needs_root
  step test_windows_archive
}

# The simulation of whole nodes reads its range of seeds from SIM_PART. The shorter ones are dealt out to the parts.
tier_sim() {
  local part=${SIM_PART:-1/1} number=0
  simulate() { step cargo test --locked --profile sim -p "rollcall-$1" --test "$2" -- --nocapture "${@:3}"; }
  deal() { ((number++ % ${part#*/} + 1 != ${part%/*})) || simulate "$@"; }
  ROLLCALL_SIM_THOROUGH=1 deal node simulation
  deal node features --ignored million
  deal node features --ignored --skip million
  ROLLCALL_SIM_THOROUGH=1 deal distro detection
  ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-60} deal distro replication
  deal client simulation --ignored
  deal consensus group --ignored
  if [[ $part == 1/* ]]; then
    step cargo test --locked --profile sim -p rollcall-consensus --lib -- --nocapture --include-ignored policy::tests::search::
  fi
  ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-2000} deal mirror simulation random_runs::
  ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-20000} deal rollout simulation no_fault
  ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-20000} deal rollout simulation a_good_content
  ROLLCALL_SEEDS=${ROLLCALL_SEEDS:-2000} deal sites sim
  ROLLCALL_FUZZ_RUNS=1000000 deal fuzz mutate
  simulate node simulation --ignored
}

# === With the optimised program ===

tier_build() { optimised_program; }

# The tests with real nodes once more, now with their bounds on time and memory, and those that only measure.
tier_performance() {
  needs valgrind valgrind
  with_optimised_program
  cargo_test --features cluster-tests/full --test cluster --test native --test golden
  RUST_TEST_THREADS=1 all_tests --test timed --test hostile -- --show-output
  cargo_test --lib -- --ignored prometheus_targets::
  TMPDIR=$work PYTHONPATH=bench step python3 -B -m compare.calls.growth "$ROLLCALL_BIN"
}

tier_renew-instructions() {
  needs valgrind valgrind
  with_optimised_program
  RENEW_INSTRUCTIONS=1 all_tests --test timed -- --nocapture instructions::
}

tier_hostile() {
  with_optimised_program
  ignored_tests --test hostile --
}

# The long tests mostly wait, so they run at the same time. Those that measure run alone.
tier_soak() {
  needs /usr/bin/time time
  with_optimised_program
  CLUSTER_TESTS_FLAGS=$(with_many_threads) RUST_TEST_THREADS=6 ignored_tests --test long -- soak::
  ignored_tests --test timed -- many_clients:: overload:: memory::
  # Optimise the clients too. Otherwise these tests measure the clients instead of the nodes.
  step cargo test --locked --release -p cluster-tests --features all --test timed -- --ignored --nocapture --test-threads 1 _load::
  ignored_tests --test native -- configurations::scale cli::folders::cost events::cost rollouts::cost logins::cost bridge::cost secrets::cost callers::cost fallbacks::cost
  ignored_tests --test native -- ai::cost drafts_at_the_limit
  ignored_tests --test native -- ageing::years
  if unshare --mount true 2>/dev/null; then
    ignored_tests --config "target.'cfg(unix)'.runner = 'unshare --mount'" --test native -- capacity::volumes::
  else
    echo "skipped: small volumes need root and a mount namespace"
  fi
  # Twenty rounds of all crashes instead of two, and ten times the power cuts.
  STORE_ROUNDS=20 STORE_CUTS=400 cargo_test --test processes --test disk_faults
  step cargo test --locked --profile sim -p rollcall-journal --lib -- --ignored --nocapture
}

tier_console-scale() {
  with_optimised_program
  step scripts/console-test.sh --long
}

# === As root ===

# in_docker PROGRAM NEXT GROUP...: a step that runs these groups of cluster-tests/deploy/run.py, with images that have these programs
in_docker() {
  local python
  needs curl curl
  python=$(venv client-grpc cluster-tests/clients/python/requirements-grpc.txt)/bin/python
  step scripts/docker-engine.sh "$1" "$2" "$python" cluster-tests/deploy/run.py "${@:3}"
}

# For upgrades of the package and the image from 0.9.0.
with_previous_program() {
  CLUSTER_TESTS_PREVIOUS_PROGRAM=${CLUSTER_TESTS_PREVIOUS_PROGRAM:-$(release_program 121cf9ae)}
  export CLUSTER_TESTS_PREVIOUS_PROGRAM
}

# The release before that one, whose members are refused. The package still checks its settings before an upgrade.
with_refused_program() {
  CLUSTER_TESTS_REFUSED_PROGRAM=${CLUSTER_TESTS_REFUSED_PROGRAM:-$(release_program 266a2817)}
  export CLUSTER_TESTS_REFUSED_PROGRAM
}

# test_package PROGRAM: installs the Debian package with this program in a container with systemd
test_package() {
  local system
  system=$(debian_system)
  needs systemd-nspawn systemd-container
  needs ip iproute2
  with_previous_program
  with_refused_program
  python3 cluster-tests/deploy/package.py "$system" "$1"
}

# The compose cluster, one test in a browser, and the Chinese for the refusals of a node, without an optimised build.
tier_smoke() {
  needs_root
  with_program
  ignored_tests --config "target.'cfg(unix)'.runner = 'unshare --mount'" --test native -- capacity::dropping::
  in_docker "$ROLLCALL_BIN" - compose
  step scripts/console-test.sh -g 'task 9:|in Chinese$'
}

tier_deploy() {
  local python
  HELM=$(helm_program)
  export HELM
  python=$(venv chart cluster-tests/deploy/requirements-chart.txt)/bin/python
  step "$python" -B cluster-tests/deploy/chart_guards.py
  needs_root
  needs ip iproute2
  with_optimised_program
  step unshare --net --mount "$python" -B cluster-tests/deploy/chart.py "$ROLLCALL_BIN"
  ignored_tests --test native -- dns::resolvers:: dns::member_names:: dns::instance_names:: sites::host_names::
  DPKG_DEB_COMPRESSOR_TYPE=none scripts/release.sh --program "$ROLLCALL_BIN" --into "$on_disk/dist"
  with_previous_program
  RELEASE_FILES=$on_disk/dist in_docker "$ROLLCALL_BIN" - upgrades compose image release manifests recreation
  step scripts/docker-engine.sh "$ROLLCALL_BIN" - python3 -B cluster-tests/ecosystem/recipes/run.py OrdersContainerTest "$(scripts/ecosystem.sh)"
  step test_package "$ROLLCALL_BIN"
}

checker_finds_nodes_that_serve_too_early() {
  local log=$cache/logs/chaos-without-gate.log
  if scripts/chaos.sh --quick --without-gate --scenario slow-start >"$log" 2>&1 || ! grep -q '^slow-start: short lists: ' "$log"; then
    die "nodes served too early, and the checker did not find it"
  fi
}

tier_chaos() {
  needs_root
  with_optimised_program
  step scripts/chaos.sh
  step scripts/chaos.sh --gray
  step scripts/chaos.sh --flood
  prepare_site_clients
  ignored_tests --test long -- sites::floods:: swamped::
  step counted checker_finds_nodes_that_serve_too_early
}

# COMBINED_FAILURES names the failures to run; by default all. Each has a network of its own, and mostly waits.
tier_combined() {
  needs_root
  needs ip iproute2
  scripts/dns-clients.sh >/dev/null
  with_program
  export COMBINED_AT_ONCE=${COMBINED_AT_ONCE:-$cpus}
  ignored_tests --test long -- combined::
}

tier_kubernetes() {
  needs_root
  skip_for "$(scripts/mini-cluster.sh lack)"
  step scripts/kubernetes.sh
}

# The tests of the image, but the Dockerfile builds the program from a clone. Also updates a cluster to a test-only version
# that speaks a newer format to other members.
tier_image() {
  needs_root
  cargo build --locked -p rollcall-server -p rollcall-distro --bin rollcall --features rollcall-distro/next-format \
    --target-dir "$target/next-format"
  git clone --quiet . "$on_disk/rollcall"
  ln -s "$cache" "$on_disk/rollcall/.cache"
  cd "$on_disk/rollcall"
  in_docker - "$target/next-format/debug/rollcall" build compose image manifests
}

tier_release() {
  local url=file://$PWD
  needs_root
  scripts/release.sh --into "$on_disk"
  (cd "$on_disk" && sha256sum --check --quiet SHA256SUMS && tar -xzf rollcall-[0-9]*-linux-*.tar.gz --strip-components 1)
  step unshare --net python3 cluster-tests/deploy/archive.py "$on_disk/rollcall"
  step test_package "$on_disk/rollcall"
  RELEASE_FILES=$on_disk in_docker "$on_disk/rollcall" - release
  # Installs the last commit from outside, and lets it serve.
  (cd / && cargo install --locked --git "$url" --root "$on_disk/installed" rollcall-server)
  step unshare --net python3 cluster-tests/deploy/installed.py "$on_disk/installed/bin/rollcall" "$(git rev-parse --short=7 HEAD)"
}

# The files of a release for ARM64, with an unoptimised program, under qemu.
tier_arm64() {
  local program qemu
  needs_root
  needs ip iproute2
  qemu=$(arm64_emulator)
  program=$(scripts/cross.sh build aarch64-unknown-linux-musl)
  DPKG_DEB_COMPRESSOR_TYPE=none scripts/release.sh --program "$program" --into "$on_disk"
  step [ "$(dpkg-deb --field "$on_disk"/rollcall_*_arm64.deb Architecture)" = arm64 ]
  tar -C "$on_disk" -xzf "$on_disk"/rollcall-[0-9]*-linux-aarch64.tar.gz --strip-components 1
  step unshare --net python3 cluster-tests/deploy/archive.py "$on_disk/rollcall" "$qemu"
  step unshare --net python3 cluster-tests/deploy/emulated_image.py "$on_disk"/rollcall-image-*-linux-aarch64.tar.gz "$qemu"
  printf '#!/usr/bin/env bash\nexec %q %q "$@"\n' "$qemu" "$on_disk/rollcall" >"$on_disk/emulated"
  chmod +x "$on_disk/emulated"
  SCENARIOS_ONE_AT_A_TIME=1 ROLLCALL_BIN=$on_disk/emulated all_tests --test clients -- --exact the_python_sdk_finds_its_way_over_grpc
}

"tier_$1"
