#!/usr/bin/env bash
# Prints the commit or tag of the latest release, which the compatibility checks compare the checkout with.
# It prints nothing if a shallow clone or a source archive lacks that commit. The checks are then skipped.
set -euo pipefail
cd "$(dirname "$0")/.."
release=43bf5a42 # 0.16.0

git() { command git -c safe.directory='*' "$@" 2>/dev/null; }

if git cat-file -e "$release^{commit}"; then
  echo "$release"
elif [ "$(git rev-parse --is-shallow-repository)" = false ]; then
  echo "latest-release.sh: this clone lacks the release $release; run git fetch --tags" >&2
  exit 1
fi
