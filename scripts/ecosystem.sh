#!/usr/bin/env bash
# Prepares the Java applications for the ecosystem test. Needs JDK 25 and Maven 3.10, and builds
# `cluster-tests/ecosystem` with libraries in .cache/m2. Prints `java=PROGRAM`, and a line `APPLICATION=CLASS_PATH` for
# each application. If anything is missing, the script fails.
source "$(dirname "$0")/lib.sh"

log=$cache/logs/ecosystem-build.log
mkdir -p "$cache/logs"
: >"$log"

needs_java
mvn --batch-mode --no-transfer-progress -Dmaven.repo.local="$cache/m2" \
  --file cluster-tests/ecosystem/pom.xml compile >>"$log" 2>&1 || {
  tail -n 20 "$log" >&2
  die "the applications could not be built, see $log"
}
echo "java=$(command -v java)"
for application in spring dubbo dubbo-2 dubbo-3.2 dubbo-boot gateway recipes; do
  folder=$PWD/cluster-tests/ecosystem/$application/target
  echo "$application=$folder/classes:$(<"$folder/classpath")"
done
