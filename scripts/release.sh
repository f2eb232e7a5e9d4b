#!/usr/bin/env bash
# Makes the files of a release: a Debian package, an archive for any Linux and an image, all with one program, the Helm
# chart, and their checksums.
#
#   scripts/release.sh                      runs build-release.sh, and writes all files to dist/
#   scripts/release.sh --processor NAME     builds for x86_64 or aarch64. The files of both can share a directory
#   scripts/release.sh --system windows     makes only the archive for Windows on x86_64. It can share that directory too
#   scripts/release.sh --program PROGRAM    packs this program instead, for its system and processor
#   scripts/release.sh --version VERSION    gives the files another version than that of the workspace
#   scripts/release.sh --into DIR           writes the files to this directory
#
# Needs what the tests need, dpkg-deb, buildah and mmdebstrap; for Windows, MinGW-w64 and zip instead. It needs no Docker
# engine, and pulls no image.
source "$(dirname "$0")/lib.sh"

program="" system="" processor="" into=dist version=$(sed -n '/^\[workspace.package\]/,/^$/s/^version = "\(.*\)"$/\1/p' Cargo.toml)
while [ $# -gt 0 ]; do
  case $1 in
    --program | --system | --processor | --version | --into)
      [ $# -gt 1 ] || die "$1 needs a value"
      printf -v "${1#--}" %s "$2"
      shift 2
      ;;
    -h | --help)
      print_help
      exit 0
      ;;
    *) die "unknown argument $1, see --help" ;;
  esac
done

# documents DIR: what a packed program must have beside it
documents() {
  mkdir -p "$1"
  cp -r docs/. LICENSE "$1"
  cp "$work/third-party.txt" "$1"
}

debian_package() {
  local root=$work/debian script
  install -D -m 755 "$program" "$root/usr/bin/rollcall"
  install -D -m 644 deploy/debian/rollcall.service -t "$root/usr/lib/systemd/system"
  install -D -m 644 deploy/debian/sysusers.conf "$root/usr/lib/sysusers.d/rollcall.conf"
  install -D -m 644 deploy/debian/rollcall.toml -t "$root/usr/share/rollcall"
  install -d "$root/etc/rollcall" "$root/DEBIAN"
  documents "$root/usr/share/doc/rollcall"
  mv "$root/usr/share/doc/rollcall/LICENSE" "$root/usr/share/doc/rollcall/copyright"
  # preinst runs before any file of the package is unpacked, so each script gets a copy of what it sources.
  for script in preinst postinst prerm postrm; do
    sed -e '\|^\. \./node-settings.sh$|{r deploy/debian/node-settings.sh' -e 'd;}' "deploy/debian/$script" >"$root/DEBIAN/$script"
    chmod 755 "$root/DEBIAN/$script"
  done
  cat >"$root/DEBIAN/control" <<END
Package: rollcall
Version: $version
Architecture: $architecture
Section: net
Priority: optional
Maintainer: The Rollcall maintainers
Installed-Size: $(du -sk --exclude=DEBIAN "$root" | cut -f 1)
Depends: systemd | systemd-sysusers
Recommends: ca-certificates
Description: clustered service registry for clients of Nacos
 Applications register their addresses, find each other by name, and get each
 change within milliseconds. Works with unmodified clients of Nacos.
END
  dpkg-deb --root-owner-group --build "$root" "$into/rollcall_${version}_$architecture.deb" >/dev/null
}

# archive_folder NAME PROGRAM_NAME: what the archives of all systems have
archive_folder() {
  install -D -m 755 "$program" "$work/$1/$2"
  install -m 644 README*.md "$work/$1"
  documents "$work/$1/docs"
  mv "$work/$1/docs/LICENSE" "$work/$1"
}

archive() {
  local name=rollcall-$version-linux-$processor
  archive_folder "$name" rollcall
  install -m 644 deploy/debian/rollcall.{toml,service} "$work/$name"
  pack "$name" "$work" "$into/$name.tar.gz"
}

# The last stage of the Dockerfile, as a file for `docker load`. The CAs are the public ones, without those of this machine.
image() {
  local buildah=(buildah --root "$work/images" --runroot "$work/run" --storage-driver vfs)
  local tag=docker.io/library/rollcall:$version # What Docker means by the short name. buildah would put `localhost/` in front.
  mmdebstrap --quiet --mode=chrootless --variant=extract --architectures="$architecture" \
    --include=base-files,bash,busybox,curl,netcat-openbsd bookworm "$work/tools"
  deploy/image/collect-files.sh "$program" /usr/share/ca-certificates/mozilla "$work/tools" "$work/system/image"
  "${buildah[@]}" build --quiet --pull-never --format docker --arch "$architecture" --isolation chroot --timestamp "$SOURCE_DATE_EPOCH" \
    --identity-label=false --label "org.opencontainers.image.version=$version" --build-context "system=$work/system" \
    --build-arg SOURCE_COMMIT= --file "$PWD/Dockerfile" --tag "$tag" "$work/system" >/dev/null
  "${buildah[@]}" push --quiet "$tag" "docker-archive:$work/image.tar:$tag"
  gzip -n <"$work/image.tar" >"$into/rollcall-image-$version-linux-$processor.tar.gz"
}

chart() {
  cp -r deploy/helm/rollcall "$work"
  sed -i "s/^\(version\|appVersion\): .*/\1: $version/" "$work/rollcall/Chart.yaml"
  pack rollcall "$work" "$into/rollcall-chart-$version.tgz"
}

# pack NAME DIR FILE: packs DIR/NAME. The same contents give the same file.
pack() {
  tar -C "$2" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$1" | gzip -n >"$3"
}

linux_tools() {
  needs dpkg-deb dpkg
  needs buildah buildah ca-certificates
  needs mmdebstrap mmdebstrap debian-archive-keyring
  needs readelf binutils
}

linux_files() {
  if [ "$processor" != "$(uname -m)" ] && head -c 4096 "$program" | grep -a '/ld-linux' >/dev/null; then
    die "$program is for another processor, and so must be linked statically: build it with scripts/cross.sh"
  fi
  scripts/third-party "$processor-unknown-linux-musl" >"$work/third-party.txt"
  debian_package
  archive
  image
  chart
}

windows_tools() {
  needs zip zip
  needs_mingw
}

windows_files() {
  local name=rollcall-$version-windows-$processor
  scripts/third-party x86_64-pc-windows-gnu >"$work/third-party.txt"
  archive_folder "$name" rollcall.exe
  # The start-up code of MinGW-w64 is part of the program.
  cp /usr/share/doc/mingw-w64-common/copyright "$work/$name/docs/third-party-mingw.txt"
  find "$work/$name" -exec touch --date="@$SOURCE_DATE_EPOCH" {} +
  (cd "$work" && find "$name" -type f | LC_ALL=C sort | TZ=UTC zip -q -X -@ "$name.zip")
  mv "$work/$name.zip" "$into"
}

# bytes_at OFFSET N: prints these bytes of the program in hexadecimal
bytes_at() { od -An -tx1 -j"$1" -N"$2" "$program" 2>/dev/null | tr -d ' '; }

# Prints the format of the program, and the code of its processor from the header.
program_kind() {
  case $(bytes_at 0 4) in
    7f454c46) echo "ELF $(bytes_at 18 2)" ;;
    4d5a*) echo "PE $(bytes_at $(($(od -An -tu4 -j60 -N4 "$program") + 4)) 2)" ;;
  esac
}

case $system/$processor in
  /* | linux/* | windows/ | windows/x86_64) ;;
  windows/*) die "--system windows has only the processor x86_64" ;;
  *) die "--system needs linux or windows" ;;
esac
work=$(mktemp -d "${TMPDIR:-/tmp}/rollcall-release.XXXXXX")
trap 'rm -rf "$work"' EXIT
umask 022
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH
mkdir -p "$into"
# A missing tool must not wait for the end of a long build.
[ -n "$program" ] || "${system:-linux}_tools"
if [ -z "$program" ] && [ "$system" = windows ]; then
  program=$(scripts/cross.sh build x86_64-pc-windows-gnu release)
elif [ -z "$program" ]; then
  program=$(scripts/build-release.sh ${processor:+--processor "$processor"})
fi
[ -f "$program" ] || die "$program is no file"
# Debian and images have their own names for the processors.
case $(program_kind) in
  'ELF 3e00') found_system=linux found=x86_64 architecture=amd64 ;;
  'ELF b700') found_system=linux found=aarch64 architecture=arm64 ;;
  'PE 6486') found_system=windows found=x86_64 ;;
  *) die "$program is no program for Linux on x86_64 or aarch64, or for Windows on x86_64" ;;
esac
[ "${system:=$found_system}" = "$found_system" ] || die "$program is for $found_system, not for $system"
[ "${processor:=$found}" = "$found" ] || die "$program is for $found, not for $processor"
"${system}_tools"
"${system}_files"
(cd "$into" && sha256sum ./*"$version"* | sed 's| \./| |' >SHA256SUMS)
ls -l "$into" >&2
