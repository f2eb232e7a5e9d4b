#!/usr/bin/env bash
# Tests the web console in Chromium, against real nodes. The last line is `console: N passed, N failed`.
#
#   scripts/console-test.sh [--long] [--fresh] [ARGUMENTS OF playwright test]
#
#   --long    also the tests marked @long: all other pages and tasks, and measurements with a million instances. These need
#             an optimised program, and some minutes
#   --fresh   builds the console's sources, and tests them in place of the files in the program
#
# ROLLCALL_BIN names the program under test. Without it, the script builds it. CHROMIUM names another Chromium than
# Debian's, which the script installs. console/test-results has a screenshot of each failure.
# shellcheck source=scripts/lib.sh
source "$(dirname "$0")/lib.sh"

step=types
while [ $# -gt 0 ]; do
  case $1 in
    --long) export CONSOLE_LONG=1 ;;
    --fresh) step=dist && export CONSOLE_FILES=$PWD/console/dist ;;
    *) break ;;
  esac
  shift
done

needs curl curl
CHROMIUM=$(chromium_program)
if [ -z "${ROLLCALL_BIN:-}" ]; then
  ROLLCALL_BIN=$(optimised_program)
fi
ROLLCALL_BIN=$(realpath "$ROLLCALL_BIN")
export CHROMIUM ROLLCALL_BIN

scripts/console "$step"
cd console
exec node_modules/.bin/playwright test "$@"
