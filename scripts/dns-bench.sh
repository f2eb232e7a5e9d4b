#!/usr/bin/env bash
# Measures DNS over UDP with dnsperf: nodes beside dnsmasq with the same records, each with 100 and 100,000 services.
#
#   scripts/dns-bench.sh [--services N] [--rounds N] [--seconds N]
#
# ROLLCALL_BIN names the program. Without it, the script builds it. A run takes under two minutes, and needs a quiet machine.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

if [ -z "${ROLLCALL_BIN:-}" ]; then
  ROLLCALL_BIN=$(optimised_program)
fi
tools=$(scripts/dns-clients.sh)
exec python3 bench/dns.py "$ROLLCALL_BIN" "$tools" "$@"
