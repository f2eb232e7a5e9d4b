#!/usr/bin/env bash
# Runs the entries of crates/fuzz with libFuzzer, one after another. libFuzzer needs a C++ compiler.
#
#   scripts/fuzz.sh [SECONDS [ENTRY...]]    by default all entries, 60 seconds each
#
# libFuzzer stores useful inputs in .cache/fuzz/ENTRY, and failed inputs in .cache/fuzz/failed-ENTRY-*.
source "$(dirname "$0")/lib.sh"

seconds=${1:-60}
shift || true
entries=("$@")
[ ${#entries[@]} -gt 0 ] || entries=(payload_bytes request_json http_request peer_message udp_ack token permission member_list
  zip_file skill_file multipart_form backup_file configuration_text store_bytes)

# Builds with the same versions as the program.
cp Cargo.lock fuzz/Cargo.lock

# libFuzzer needs the coverage of branches and comparisons to choose inputs.
export RUSTFLAGS="-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
-Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
-Cllvm-args=-sanitizer-coverage-trace-compares --cfg fuzzing"
host=$(rustc -vV | sed -n 's/^host: //p')
# With --target the flags do not apply to build scripts.
CARGO_TARGET_DIR=$target/fuzz cargo build --release --target "$host" --manifest-path fuzz/Cargo.toml
program=$target/fuzz/$host/release/rollcall-libfuzzer

for entry in "${entries[@]}"; do
  say "fuzz: $entry, $seconds s"
  mkdir -p "$cache/fuzz/$entry"
  ROLLCALL_FUZZ_ENTRY=$entry "$program" -max_total_time="$seconds" -max_len=4096 -timeout=10 \
    -artifact_prefix="$cache/fuzz/failed-$entry-" "$cache/fuzz/$entry" 2>&1 |
    grep -E 'INITED|DONE|Done|ERROR|panicked|artifact' || true
  status=${PIPESTATUS[0]}
  [ "$status" -eq 0 ] || die "$entry failed with $status"
done
