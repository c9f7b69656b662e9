#!/usr/bin/env bash
# promtool.sh ARGS... runs Prometheus's promtool. If that is missing, it extracts the binary from
# Debian's package into .cache/bin, because installing it needs root and may start a server.
# If it cannot get promtool it exits with 3, and the tests that need it are skipped.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
bin=$root/.cache/bin
export PATH=$PATH:$bin
if ! command -v promtool >/dev/null; then
  if ! command -v apt-get >/dev/null || ! command -v dpkg-deb >/dev/null; then
    echo "promtool not found: install Prometheus, which has it" >&2
    exit 3
  fi
  folder=$(mktemp -d)
  trap 'rm -rf "$folder"' EXIT
  cd "$folder"
  # Debian 12 has promtool in the package prometheus. Newer distributions package it separately.
  download() { apt-get -o Acquire::Retries=3 download promtool || apt-get -o Acquire::Retries=3 download prometheus; }
  # debian-packages.sh takes the same lock, and may be running.
  update() { flock --close "$root/scripts/debian-packages.sh" apt-get -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 update; }
  {
    download || { [ "$(id -u)" = 0 ] && update && download; }
  } >log 2>&1 || { cat log >&2; echo "apt-get could not download promtool or prometheus: run apt-get update as root, or install promtool" >&2; exit 3; }
  dpkg-deb --fsys-tarfile ./*.deb | tar -x ./usr/bin/promtool
  mkdir -p "$bin"
  mv usr/bin/promtool "$bin/promtool.$$"
  mv "$bin/promtool.$$" "$bin/promtool" # atomic, for concurrent runs
  cd - >/dev/null
  rm -rf "$folder" # exec runs no trap
fi
exec promtool "$@"
