#!/usr/bin/env bash
# Provides Debian's dig, dnsperf, dnsmasq, unbound, nginx and HAProxy for tests, and prints the directory that has them.
# The packages are only unpacked: installing them would start daemons, and could change the resolver of the machine.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

unpacked_programs dns-clients "bind9-dnsutils dnsperf dnsmasq-base unbound nginx libnginx-mod-stream haproxy" \
  bin/dig bin/dnsperf sbin/dnsmasq sbin/unbound sbin/nginx sbin/haproxy
