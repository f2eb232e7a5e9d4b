#!/usr/bin/env bash
# Prints the number of CPUs that tests may count on: that of `nproc`, within the quotas of this cgroup and its parents, rounded up.
#
#   scripts/cpus.sh [ROOT]    reads /proc and /sys below ROOT
set -euo pipefail

# Each test starts several nodes, so beyond this number memory and the disk are the limit.
max_cpus=8
root=${1:-}
cpus=$(nproc)

# apply_quota DIRECTORY: without a quota, cgroup v2 has `max` and v1 has -1
apply_quota() {
  local quota='' period=''
  if [ -r "$1/cpu.max" ]; then
    read -r quota period <"$1/cpu.max"
  elif [ -r "$1/cpu.cfs_quota_us" ]; then
    quota=$(<"$1/cpu.cfs_quota_us")
    period=$(<"$1/cpu.cfs_period_us")
  fi
  if [[ $quota == [1-9]* ]] && ((quota < cpus * period)); then
    cpus=$(((quota + period - 1) / period))
  fi
}

if [ -r "$root/proc/self/cgroup" ]; then
  while IFS=: read -r _ controllers path; do
    case ,$controllers, in
      ,,) mount=$root/sys/fs/cgroup ;;
      *,cpu,*) mount=$root/sys/fs/cgroup/cpu ;;
      *) continue ;;
    esac
    # A container may see the path that its cgroup has on the host, but has that cgroup at the mount point.
    apply_quota "$mount"
    while [[ $path == /?* ]]; do
      apply_quota "$mount$path"
      path=${path%/*}
    done
  done <"$root/proc/self/cgroup"
fi
echo $((cpus < max_cpus ? cpus : max_cpus))
