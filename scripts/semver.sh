#!/usr/bin/env bash
# Checks with cargo-semver-checks that `rollcall-client` still offers what it did in the last release.
#
# The first run builds the tool and documents the release, both into .cache/.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

release=121cf9ae
version=0.51.0
tool=$cache/cargo-semver-checks-$version
# The format of rustdoc's JSON changes with the compiler.
baseline=$cache/semver-$release-$(rustc --version | cut -d ' ' -f 2)
build=$target/semver

# Optimising it would take longer than many checks.
install_tool() {
  CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16 \
    cargo install --locked cargo-semver-checks --version "$version" --root "$tool"
}

# Writes the JSON of the crate in the current directory.
document() {
  RUSTC_BOOTSTRAP=1 \
    RUSTDOCFLAGS='-Z unstable-options --output-format json --document-private-items --document-hidden-items --cap-lints allow' \
    cargo doc --quiet --locked --target-dir "$build" --lib --no-deps \
    -p rollcall-client --all-features
}

document_release() {
  rm -rf "$baseline.sources" "$build/doc"
  mkdir -p "$baseline.sources"
  git archive "$release" | tar -x -C "$baseline.sources"
  cp rust-toolchain.toml "$baseline.sources"
  (cd "$baseline.sources" && document)
  mv "$build/doc" "$baseline"
  rm -rf "$baseline.sources"
}

if [ $# -gt 0 ]; then
  print_help
  exit
fi
[ -x "$tool/bin/cargo-semver-checks" ] || install_tool
[ -d "$baseline" ] || document_release
document

# From 0.9 to 0.10 the tool would allow every change.
"$tool/bin/cargo-semver-checks" semver-checks --color never --release-type minor \
  --baseline-rustdoc "$baseline/rollcall_client.json" --current-rustdoc "$build/doc/rollcall_client.json" ||
  die "rollcall-client is not compatible with $release"
