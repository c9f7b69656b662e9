#!/usr/bin/env bash
# Replaces a folder with a module that holds the library of a release: unpack-release.sh RELEASE FOLDER
# The module has the checkout's dependencies, but the franz-go of that release. A comparison with it thus also shows
# what an upgrade of franz-go changes.
set -euo pipefail
cd "$(dirname "$0")/.."
release=${1:?name a release in simulate/testdata/versions}
folder=${2:?name the folder to replace}

archive=simulate/testdata/versions/$release.tar.gz
if [ ! -f "$archive" ]; then
  echo "unknown release \"$release\": choose one from $(dirname "$archive")" >&2
  exit 1
fi

# The version in each release's go.mod. A checkout may lack the history.
case $release in
153a1e2) franz_go=v1.22.2 ;;
59eaf87 | b3276e33 | 55ba338f | be254bb6 | aacd1e87 | fc8c733c | 64e7f8d4 | 26b1b8a6 | fa8742f0 | eab34122 | 21e6554d) franz_go=v1.22.4 ;;
*)
  echo "the franz-go of release \"$release\" is unknown: add it to scripts/unpack-release.sh" >&2
  exit 1
  ;;
esac

rm -rf "$folder"
mkdir -p "$folder"
tar -xzf "$archive" -C "$folder"
cp go.mod go.sum "$folder"
# Unlike `go get`, a replacement downgrades no other module, so both sides keep the same in-memory cluster.
go -C "$folder" mod edit -replace "github.com/twmb/franz-go=github.com/twmb/franz-go@$franz_go"
go -C "$folder" mod download github.com/twmb/franz-go
