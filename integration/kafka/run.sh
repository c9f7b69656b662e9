#!/usr/bin/env bash
# Runs `make kafka` with the Docker engine that engine.sh found or started.
set -euo pipefail
cd "$(dirname "$0")/.."

bin=../.cache/bin
go build -buildvcs=false -o "$bin/" ./image/ensure ./kafka

# Exit code 3: the image cannot be pulled, and building it needs tools that are missing.
code=0
"$bin/ensure" >/dev/null || code=$?
if [ "$code" = 3 ]; then
  ../scripts/debian-packages.sh mvn=maven 'jlink=openjdk-17-jdk-headless|openjdk-21-jdk-headless'
  "$bin/ensure" -offline >/dev/null
elif [ "$code" != 0 ]; then
  exit "$code"
fi
exec "$bin/kafka" "$@"
