#!/usr/bin/env bash
# Runs a command in a network of its own, in which $WINE starts programs for Windows. Needs root, and installs Wine.
#
#   scripts/wine.sh COMMAND...
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

if [[ ${1:--} == -* ]]; then
  print_help
  exit
fi

export WINE=/usr/lib/wine/wine64 WINEPREFIX=$cache/wine WINEDEBUG=-all LC_ALL=C.UTF-8
export WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe='
server=/usr/lib/wine/wineserver64

if [ -z "${IN_WINE_NETWORK:-}" ]; then
  needs "$WINE" --no-install-recommends wine wine64
  needs ip iproute2
  needs_mingw
  IN_WINE_NETWORK=1 exec unshare --net scripts/wine.sh "$@"
fi

ip link set lo up
# The Python SDK needs an address outside 127.0.0.0/8, and one test two.
ip address add 192.0.2.1/32 dev lo
ip address add 192.0.2.2/32 dev lo
mkdir -p "$WINEPREFIX"
# Started by the first program, Wine's services would keep the pipes of its output open.
"$server" --persistent >"$WINEPREFIX.log" 2>&1 || die "Wine already runs in $WINEPREFIX, or cannot start: see $WINEPREFIX.log"
trap '"$server" --kill' EXIT
"$WINE" wineboot --init >>"$WINEPREFIX.log" 2>&1 || die "Wine cannot start, see $WINEPREFIX.log"
library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
[ -f "$library" ] || x86_64-w64-mingw32-gcc -shared -o "$library" cluster-tests/windows/bcryptprimitives.c -ladvapi32
"$@"
