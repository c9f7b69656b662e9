#!/usr/bin/env bash
# Finds, pulls or builds the Kafka image, and prints its reference. If the image has to be built,
# installs the missing build tools first.
set -euo pipefail
cd "$(dirname "$0")/.."

# `go run` would turn exit code 3, which means that a build tool is missing, into 1.
ensure=../.cache/bin/ensure
go build -buildvcs=false -o "$ensure" ./image/ensure
code=0
"$ensure" || code=$?
[ "$code" = 3 ] || exit "$code"

tools=(mvn=maven)
[ -x "${JAVA_HOME:-/nonexistent}/bin/jlink" ] || tools+=(jlink=openjdk-25-jdk-headless)
../scripts/debian-packages.sh "${tools[@]}"
exec "$ensure" -offline
