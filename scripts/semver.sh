#!/usr/bin/env bash
# Checks with cargo-semver-checks that the public items of the last release have kept their shape.
#
#   scripts/semver.sh [CRATE...]    folders of crates/; by default all
#
# The first run builds the tool and documents the release, both into .cache/.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

release=c73b2d33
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

# Writes the JSON of all crates of the current directory. By itself, the tool would compile the dependencies anew for each.
document() {
  RUSTC_BOOTSTRAP=1 \
    RUSTDOCFLAGS='-Z unstable-options --output-format json --document-private-items --document-hidden-items --cap-lints allow' \
    cargo doc --quiet --locked --target-dir "$build" --lib --no-deps \
    --workspace --exclude cluster-tests --exclude rollcall-proto-generator \
    --no-default-features --features=rollcall-client/{reqwest,toml,tonic,tower,yaml}
}

document_release() {
  rm -rf "$baseline.sources" "$build/doc"
  mkdir -p "$baseline.sources"
  git archive "$release" | tar -x -C "$baseline.sources"
  (cd "$baseline.sources" && document)
  mv "$build/doc" "$baseline"
  rm -rf "$baseline.sources"
}

# keeps_shape FILE: a former name may become a hidden alias. The tool reads no lint levels when it is given JSON files.
keeps_shape() {
  local report lints
  # From 0.6 to 0.7 it would allow every change.
  report=$("$tool/bin/cargo-semver-checks" semver-checks --color never --release-type minor \
    --baseline-rustdoc "$baseline/$1" --current-rustdoc "$build/doc/$1" 2>&1) && return
  lints=$(sed -n 's/^--- failure \([a-z0-9_]*\):.*/\1/p' <<<"$report")
  # A failure of the tool itself leaves one empty line, which counts too.
  grep -qv '_now_doc_hidden$' <<<"$lints" || return 0
  printf '%s\n' "$report"
  return 1
}

if [[ ${1:-} == -* ]]; then
  print_help
  exit
fi
[ -x "$tool/bin/cargo-semver-checks" ] || install_tool
[ -d "$baseline" ] || document_release
# The file of a removed crate must not stay behind.
for file in "$build"/doc/rollcall_*.json; do
  crate=$(basename "${file##*/rollcall_}" .json)
  [ -d "crates/${crate//_/-}" ] || rm -f "$file"
done
document

crates=("$@")
[ $# -gt 0 ] || mapfile -t crates < <(git ls-tree -d --name-only "$release:crates")
[ ${#crates[@]} -gt 0 ] || die "the history lacks $release"
broken=()
for crate in "${crates[@]}"; do
  if keeps_shape "rollcall_${crate//-/_}.json"; then echo "compatible: $crate"; else broken+=("$crate"); fi
done
[ ${#broken[@]} = 0 ] || die "not compatible with $release: ${broken[*]}"
