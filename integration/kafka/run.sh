#!/usr/bin/env bash
# Runs `make kafka` with the Docker engine that engine.sh found or started.
set -euo pipefail
cd "$(dirname "$0")/.."

image/ensure.sh >/dev/null
go build -buildvcs=false -o ../.cache/bin/kafka ./kafka
exec ../.cache/bin/kafka "$@"
