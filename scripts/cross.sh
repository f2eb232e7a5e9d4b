#!/usr/bin/env bash
# Compiles for another system or processor. TARGET is a target of Rust.
#
#   scripts/cross.sh check TARGET [PACKAGE...]    runs clippy on the program and these packages. Compiles no C, and links nothing
#   scripts/cross.sh build TARGET [PROFILE]       builds the program for a Linux with musl or for x86_64-pc-windows-gnu, and
#                                                 prints its path. The default profile is lightly optimised
#
# Unless rustup has installed the target, this needs micromamba: it compiles the standard library from the sources of conda-forge.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

# sysroot TARGET LEVEL: prints a directory with the standard library for this target. If it must be compiled, LEVEL is its
# optimisation. conda-forge has the compiled library only for some targets and versions.
sysroot() {
  local version dir library sources object
  dir=$(rustc --print sysroot)
  if [ ! -d "$dir/lib/rustlib/$1" ]; then
    version=$(rustc -V | cut -d ' ' -f 2)
    dir=$cache/sysroot-$version-O$2
    library=$dir/lib/rustlib/$1/lib
    if [ ! -d "$library" ]; then
      say "compiling the standard library for $1"
      sources=$(conda_programs "rust-src-$version" --no-deps "rust-src=$version") || exit
      sources=${sources%/bin}/lib/rustlib/src/rust/library
      # Only this build uses unstable features. Link-time optimisation needs the bitcode.
      RUSTC_BOOTSTRAP=1 RUSTFLAGS='-Zforce-unstable-if-unmarked -Cembed-bitcode=yes' CARGO_PROFILE_RELEASE_OPT_LEVEL=$2 \
        cargo rustc --release --locked --target "$1" --crate-type rlib --features backtrace,panic-unwind --target-dir "$dir/$1" \
        --manifest-path "$sources/std/Cargo.toml" >&2 ||
        die "the standard library for $1 cannot be built"
      if [[ $1 == *-windows-gnu ]]; then
        for object in rsbegin rsend; do
          RUSTC_BOOTSTRAP=1 rustc --target "$1" --emit=obj -o "$dir/$1/$1/release/deps/$object.o" "$sources/rtstartup/$object.rs" || exit
        done
      fi
      mkdir -p "${library%/*}"
      mv "$dir/$1/$1/release/deps" "$library"
      rm -r "${dir:?}/$1"
    fi
  fi
  printf '%s\n' "$dir"
}

check() {
  local root ring package packages=()
  root=$(sysroot "$1" 0)
  for package in rollcall-server "${@:2}"; do packages+=(--package "$package"); done
  # The C of ring would need the headers of the target. This entry takes the place of its build script.
  ring=$(cargo pkgid --locked ring)
  ring=${ring##*@}
  CARGO_ENCODED_RUSTFLAGS=--sysroot=$root cargo clippy --locked --profile cross --target "$1" "${packages[@]}" \
    --config "target.$1.ring_core_${ring//./_}_.rustc-link-lib=[]" -- -D warnings
}

# Zig compiles the C, links, and brings the C library.
build_for_linux() {
  local root tools
  root=$(sysroot "$1" 3)
  tools=$(venv release scripts/requirements/release.txt)/bin
  PATH=$tools:$PATH CARGO_ENCODED_RUSTFLAGS=--sysroot=$root$'\x1f'-Clink-self-contained=no \
    cargo-zigbuild rustc --profile "$2" --locked -p rollcall-server --bin rollcall --target "$1" -- -Cstrip=none >&2
}

build_for_windows() {
  local root
  needs_mingw
  root=$(sysroot "$1" 3)
  CARGO_ENCODED_RUSTFLAGS=--sysroot=$root cargo build --profile "$2" --locked -p rollcall-server --bin rollcall --target "$1" >&2
}

build() {
  local profile=${2:-cross} name=rollcall
  case $1 in
    *-linux-*) build_for_linux "$1" "$profile" ;;
    x86_64-pc-windows-gnu)
      build_for_windows "$1" "$profile"
      name=rollcall.exe
      ;;
    *) die "cannot build for $1: want a Linux with musl, or x86_64-pc-windows-gnu" ;;
  esac
  printf '%s\n' "$target/$1/${profile/#dev/debug}/$name"
}

case ${1:-} in
  check | build)
    [ $# -gt 1 ] || die "$1 needs a target, see --help"
    needs_c_toolchain
    "$@"
    ;;
  -h | --help) print_help ;;
  *) die "want check or build, see --help" ;;
esac
