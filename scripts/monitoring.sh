#!/usr/bin/env bash
# Tests the alert rules and the dashboard in deploy/monitoring: with promtool, and with a Prometheus that scrapes two real nodes.
#
#   scripts/monitoring.sh PROGRAM     PROGRAM is a built `rollcall`
[ $# -eq 1 ] || { echo "usage: $0 PROGRAM" >&2 && exit 64; }
program=$(realpath "$1")
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

# Unpacks Debian's package. Installing it would start a service.
tools=$cache/prometheus
if [ ! -d "$tools" ]; then
  mkdir -p "$cache"
  new=$(mktemp -d -p "$cache")
  download() { (cd "$new" && apt-get download -qq prometheus); }
  { download || { as_root flock --close "$cache/apt-get.lock" apt-get update -qq && download; }; } >"$tools.log" 2>&1 ||
    die "the package prometheus cannot be downloaded, see $tools.log"
  dpkg-deb -x "$new"/*.deb "$new"
  mv -T "$new/usr/bin" "$tools"
  rm -rf "$new"
fi
needs openssl openssl
needs python3 python3
PATH=$tools:$PATH exec python3 -B cluster-tests/monitoring/run.py "$program"
