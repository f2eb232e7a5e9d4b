#!/bin/sh
# Collects the files of the image, for the Dockerfile and for scripts/release.sh.
#
#   collect-files.sh PROGRAM AUTHORITIES SYSTEM DIR
#
# AUTHORITIES is a directory with the public CAs, for receivers of webhooks and address servers with HTTPS. SYSTEM has the
# files of Debian's bash, busybox, curl and netcat-openbsd for the processor of PROGRAM; none of them is run. DIR/root gets
# the files of root, and DIR/home those of the user.
set -eu
program=$1 authorities=$2 system=$3 root=$4/root home=$4/home
umask 022
# The names of what the image has of SYSTEM, one in each line.
added=ca-certificates

# add FILE TARGET: copies a program or a library, with all libraries that it needs
add() {
  [ ! -e "$root$2" ] || return 0
  install -D "$1" "$root$2"
  added=$(printf '%s\n' "$added" "${1##*/}")
  # The loader is among the needed libraries too, but runs already as the interpreter.
  for needed in $(readelf --dynamic --program-headers "$1" |
    sed -n '/\[ld-linux/d; s|.*(NEEDED).*\[\(.*\)\]|/usr/lib/\1|p; s|.*interpreter: \(.*\)\]|\1|p'); do
    add "$(in_system "lib/*-linux-gnu/${needed##*/}")" "$needed"
  done
}

# in_system PATTERN: prints the file of SYSTEM that fits, below / or /usr
in_system() {
  for file in "$system"/usr/$1 "$system"/$1; do
    [ ! -e "$file" ] || { echo "$file" && return; }
  done
  echo "collect-files.sh: $system lacks $1" >&2
}

# is_unused PACKAGE: true if dpkg knows the files of this package of SYSTEM, and the image has none of them
is_unused() {
  for list in "$system/var/lib/dpkg/info/$1".list "$system/var/lib/dpkg/info/$1":*.list; do
    [ -e "$list" ] || continue
    sed 's|.*/||' "$list" | grep -qxF "$added" || return 0
  done
  return 1
}

add "$program" /usr/bin/rollcall
# The health checks in compose files and manifests for Nacos need these. Some of them expect that sh is bash.
for tool in bash busybox curl; do
  add "$(in_system bin/$tool)" /usr/bin/$tool
done
add "$(in_system bin/nc.openbsd)" /usr/bin/nc # That of busybox lacks -z.
ln -s usr/bin "$root/bin"
ln -s bash "$root/usr/bin/sh"
for applet in awk cat cut echo egrep env false grep head hostname ls netstat ps sed sleep tail test timeout tr true wc wget; do
  ln -s busybox "$root/usr/bin/$applet"
done
(cd "$system" && tar -ch usr/share/common-licenses usr/share/doc/*/copyright) | tar -x -C "$root"
for notices in "$root"/usr/share/doc/*; do
  ! is_unused "${notices##*/}" || rm -r "$notices"
done

mkdir -p "$root/etc/ssl/certs" "$root/home" "$home/nacos/conf" "$home/nacos/data"
cat "$authorities"/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
echo 'rollcall:x:10001:0::/home/nacos:/usr/sbin/nologin' >"$root/etc/passwd"
# Any user of group 0 may write the data, because some platforms choose the user of a container.
chmod -R g=u "$home/nacos"
