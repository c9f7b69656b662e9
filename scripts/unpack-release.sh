#!/usr/bin/env bash
# Replaces a folder with a module that holds the library of a release: unpack-release.sh RELEASE FOLDER
# The module has the checkout's dependencies, but the franz-go of that release. A comparison with it thus also shows
# what an upgrade of franz-go changes.
set -euo pipefail
cd "$(dirname "$0")/.."
release=${1:?name the commit or tag of a release}
folder=${2:?name the folder to replace}
franz_go=github.com/twmb/franz-go

rm -rf "$folder"
mkdir -p "$folder"
git -c safe.directory='*' archive "$release" go.mod assign member internal ':!*_test.go' ':!*/testdata/*' | tar -x -C "$folder"
version=$(awk -v module=$franz_go '$1 == module { print $2 }' "$folder/go.mod")
cp go.mod go.sum "$folder"
# Unlike `go get`, a replacement downgrades no other module, so both sides keep the same in-memory cluster.
go -C "$folder" mod edit -replace "$franz_go=$franz_go@$version"
go -C "$folder" mod download $franz_go
