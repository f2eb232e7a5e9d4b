#!/usr/bin/env bash
# For a script that goes on after a failed test or check. A failed command that is no step, such as a set-up, still ends it.
set -euo pipefail

failed_steps=$(mktemp)

# step COMMAND...: runs a command or function up to its first error, and notes a failure
step() {
  local status
  # Before `||`, bash would ignore errors within a function.
  set +e
  (
    set -e
    "$@"
  )
  status=$?
  set -e
  [ "$status" = 0 ] || echo "failed step: $*" >>"$failed_steps"
}

# For the trap on EXIT: names the failed steps, and lets the script fail if there is one.
report_steps() {
  local report
  report=$(cat "$failed_steps")
  rm "$failed_steps"
  if [ -n "$report" ]; then
    echo "$report"
    exit 1
  fi
}
