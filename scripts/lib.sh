#!/usr/bin/env bash
# Functions for the other scripts: `source "$(dirname "$0")/lib.sh"`. This also changes to the root of the project.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Tools and virtual environments of this project. Never committed, and safe to delete. They have their own paths built in,
# so a clone that links to this folder must use the same ones.
cache=$PWD/.cache
[ ! -L "$cache" ] || cache=$(realpath "$cache")
# The target directory of cargo.
target=${CARGO_TARGET_DIR:-target}
[[ $target == /* ]] || target=$PWD/$target

say() { printf '\n=== %s\n' "$*" >&2; }
die() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

# Prints the comment at the top of the calling script.
print_help() { sed -n '2,/^source/{/^source/d;/^# shellcheck/d;s/^# \{0,1\}//;p;}' "scripts/${0##*/}"; }

# as_root COMMAND...: runs a command as root, with sudo if necessary
as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi
}

# install_packages PACKAGE...: installs Debian packages. Scripts that run at the same time wait for each other, because
# apt-get fails while another one runs.
install_packages() {
  command -v apt-get >/dev/null || return
  mkdir -p "$cache"
  as_root flock --close "$cache/apt-get.lock" \
    sh -c 'apt-get update && apt-get install -y -o DPkg::Lock::Timeout=300 "$@"' install "$@"
}

# needs PROGRAM PACKAGE...: installs these Debian packages if the program is missing
needs() {
  command -v "$1" >/dev/null || install_packages "${@:2}" >&2 ||
    die "$1 is not installed and cannot be installed"
}

# unpacked_programs NAME "PACKAGE..." PROGRAM...: unpacks Debian packages once, with the libraries that the machine lacks, and
# prints a directory with these programs of /usr. Unlike an installation, this starts no daemon.
unpacked_programs() (
  local dir=$cache/$1 packages download package path libraries
  read -ra packages <<<"$2"
  mkdir -p "$cache"
  exec 9>"$dir.lock"
  flock 9
  if [ "$(cat "$dir/unpacked.txt" 2>/dev/null)" != "${*:2}" ]; then
    rm -rf "$dir"
    mkdir -p "$dir/archives/partial" "$dir/bin"
    download=(apt-get install --download-only --reinstall --no-install-recommends -y -o Debug::NoLocking=true
      -o Dir::Cache::archives="$dir/archives" "${packages[@]}")
    "${download[@]}" || { as_root apt-get update && "${download[@]}"; } || die "cannot download $2"
    for package in "$dir"/archives/*.deb; do dpkg-deb --extract "$package" "$dir/root"; done
    rm -rf "$dir/archives"
    libraries=$(uname -m)-linux-gnu
    for path in "${@:3}"; do
      cat >"$dir/bin/${path#*/}" <<END
#!/bin/sh
root=\${0%/*}/../root
LD_LIBRARY_PATH=\$root/usr/lib/$libraries:\$root/lib/$libraries exec "\$root/usr/$path" "\$@"
END
      chmod +x "$dir/bin/${path#*/}"
    done
    echo "${*:2}" >"$dir/unpacked.txt"
  fi >&2
  printf '%s\n' "$dir/bin"
)

needs_c_toolchain() {
  needs cc gcc libc6-dev
  needs make make
}

# needs_version PROGRAM MAJOR FOUND: ends the script unless the first number in FOUND is at least MAJOR
needs_version() {
  [[ $3 =~ [0-9]+ ]] && ((BASH_REMATCH[0] >= $2)) || die "install $1 $2 or later, and put it into PATH; found: ${3:-none}"
}

needs_node() { needs_version Node.js 26 "$(node --version 2>/dev/null)"; }

needs_java() {
  needs_version JDK 25 "$(javac -version 2>/dev/null)"
  command -v mvn >/dev/null || die "install Maven 3.10 or later, and put it into PATH"
}

needs_go() { command -v go >/dev/null || die "install Go 1.27 or later, and put it into PATH"; }

# needs_rust_target TARGET: installs the standard library for this target, unless the compiler has it
needs_rust_target() {
  [ -d "$(rustc --print sysroot)/lib/rustlib/$1" ] || rustup target add "$1" >&2 ||
    die "the Rust target $1 is not installed and cannot be installed"
}

needs_mingw() { needs x86_64-w64-mingw32-gcc gcc-mingw-w64-x86-64-win32; }

# Prints CLUSTER_TESTS_FLAGS for nodes with more threads than cores. Some races show only then.
with_many_threads() { printf '%s\n' "--worker-threads 32 ${CLUSTER_TESTS_FLAGS:-}"; }

# debug_program [ARGUMENT...]: builds the program without optimisation, and prints its path. With a test program in the selection,
# dependencies have the features of `cargo test --workspace`, so both share one build.
debug_program() {
  cargo build --workspace --locked --bin rollcall --test program "$@" >&2 || die "the program cannot be built"
  printf '%s\n' "$target/debug/rollcall"
}

# optimised_program: builds the program as `cargo install` does, and prints its path. It keeps the symbols, by which the
# instruction counts find functions.
optimised_program() {
  cargo build --release --locked -p rollcall-server --config 'profile.release.package.rollcall-server.strip = "debuginfo"' >&2 ||
    die "the program cannot be built"
  printf '%s\n' "$target/release/rollcall"
}

# pip_program: installs one pip for all virtual environments, and prints its path
pip_program() {
  local dir=$cache/venv/pip
  if [ ! -x "$dir/bin/pip" ]; then
    python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))' || die "install Python 3.15 or later, and put it into PATH"
    mkdir -p "$cache/venv"
    python3 -m venv --clear "$dir" >"$dir.log" 2>&1 ||
      die "Python cannot make a virtual environment, see $dir.log. Debian and Ubuntu need the package python3-venv"
  fi
  printf '%s\n' "$dir/bin/pip"
}

# venv NAME REQUIREMENTS: installs the exact versions of the file into a virtual environment, and prints its directory.
# Installs them again when the file changes. A failed installation is an error.
venv() {
  local dir=$cache/venv/$1 wanted=$2 pip
  if ! cmp -s "$wanted" "$dir/installed.txt"; then
    pip=$(pip_program) || exit
    python3 -m venv --clear --without-pip "$dir"
    "$pip" --python "$dir/bin/python" install --quiet --disable-pip-version-check -r "$wanted" >"$dir.log" 2>&1 || {
      tail -n 20 "$dir.log" >&2
      die "pip could not install $wanted"
    }
    cp "$wanted" "$dir/installed.txt"
  fi
  printf '%s\n' "$dir"
}

# debian_system: makes a Debian with systemd, Python and the tools of the image for the tests, and prints its directory
debian_system() {
  local dir=$cache/debian
  local included=systemd,systemd-sysv,dbus,python3,python3-pip,binutils,busybox,curl,netcat-openbsd
  if [ "$(cat "$dir.txt" 2>/dev/null)" != "$included" ] || [ ! -d "$dir" ]; then
    needs mmdebstrap mmdebstrap debian-archive-keyring
    mkdir -p "$cache"
    rm -rf "$dir.new"
    mmdebstrap --variant=apt --include="$included" bookworm "$dir.new" >"$dir.log" 2>&1 || {
      tail -n 20 "$dir.log" >&2
      die "mmdebstrap could not make a Debian"
    }
    rm -rf "$dir.new"/usr/lib/python3*/EXTERNALLY-MANAGED
    rm -rf "$dir"
    mv "$dir.new" "$dir"
    echo "$included" >"$dir.txt"
  fi
  printf '%s\n' "$dir"
}

# arm64_emulator: prints the path of a statically linked qemu for ARM64. Unlike an installation, this registers nothing with the kernel.
arm64_emulator() {
  local dir
  dir=$(unpacked_programs qemu-static qemu-user-static) || exit
  printf '%s\n' "${dir%/bin}/root/usr/bin/qemu-aarch64-static"
}

# chromium_program: installs Chromium for the tests of the console, and prints its path. It is the build without tabs and
# toolbars, which needs less CPU time. CHROMIUM names another one.
chromium_program() {
  [ -n "${CHROMIUM:-}" ] || needs chromium-headless-shell chromium-headless-shell fonts-noto-cjk
  printf '%s\n' "${CHROMIUM:-$(command -v chromium-headless-shell)}"
}

# conda_programs NAME PACKAGE...: installs packages of conda-forge once, and prints the directory of their programs
conda_programs() {
  local dir=$cache/$1
  if [ ! -f "$dir/installed.txt" ]; then
    command -v micromamba >/dev/null ||
      die "${*:2} come from conda-forge: install micromamba (https://mamba.readthedocs.io), and put it into PATH"
    rm -rf "$dir"
    micromamba create --yes --quiet --prefix "$dir" --override-channels --channel conda-forge "${@:2}" >&2 ||
      die "micromamba could not install ${*:2}"
    echo "${*:2}" >"$dir/installed.txt"
  fi
  printf '%s\n' "$dir/bin"
}

# helm_program: installs Helm, and prints its path. Without micromamba it builds Helm, which takes some minutes.
helm_program() {
  local version=4.2.0
  local dir=$cache/helm-$version/bin
  if [ -x "$dir/helm" ]; then
    :
  elif command -v micromamba >/dev/null; then
    conda_programs "helm-$version" "kubernetes-helm=$version" >/dev/null
  else
    say "building Helm with Go; with micromamba in PATH it would come from conda-forge"
    needs_go
    GOBIN=$dir go install -trimpath -ldflags '-s -w' "helm.sh/helm/v4/cmd/helm@v$version" >&2 || die "Helm cannot be built"
  fi
  printf '%s\n' "$dir/helm"
}

# release_program COMMIT: builds an earlier release without optimisation, and prints the path of its program
release_program() {
  local dir=$cache/release-$1
  if [ ! -x "$dir/target/debug/rollcall" ]; then
    mkdir -p "$dir"
    git archive "$1" | tar -x -C "$dir"
    (cd "$dir" && CARGO_TARGET_DIR=target cargo build --locked -p rollcall-server) >&2 || die "$1 cannot be built"
  fi
  printf '%s\n' "$dir/target/debug/rollcall"
}

# regload_program: builds the load generator, unless REGLOAD_BIN names it, and prints its path
regload_program() {
  [ -n "${REGLOAD_BIN:-}" ] ||
    CARGO_TARGET_DIR=$target/regload cargo build --release --locked --manifest-path bench/regload/Cargo.toml >&2 ||
    die "regload cannot be built"
  printf '%s\n' "${REGLOAD_BIN:-$target/regload/release/regload}"
}

# rnacos_program PROFILE: builds r-nacos from its published crate, and prints its path
rnacos_program() {
  cargo install --profile "$1" --locked rnacos --version 0.8.8 --root "$cache/rnacos-$1" >&2 || die "r-nacos cannot be built"
  printf '%s\n' "$cache/rnacos-$1/bin/rnacos"
}
