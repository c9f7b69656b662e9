#!/usr/bin/env bash
# Compares what the checkout and a release fetch: compare.sh RELEASE FIRST_SEED SEEDS
set -euo pipefail
cd "$(dirname "$0")/../../../.."
package=member/internal/buffer/backlogs
# `make compare-releases` uses the same path, so Go compiles the release once.
release=$PWD/.cache/releases/${1:?name the commit or tag of a release}

franz_go() { go -C "$1" list -m -f '{{(or .Replace .).Version}}' github.com/twmb/franz-go; }

scripts/unpack-release.sh "$1" "$release"
echo "checkout uses franz-go $(franz_go .)"
echo "$1 uses franz-go $(franz_go "$release")"
mkdir -p "$release/$package"
cp "$package"/*.go "$release/$package"
cp -r internal/testutil/slowtest "$release/internal/testutil" # the tests import it, and the release may lack it
go -C "$release" test -c -vet=off -tags synctests -o release.test "./$package"
[ "${3:-}" != 0 ] || exit 0
GOGC=400 go test -tags synctests -v -count 1 -cpu 1 -timeout 2h -run TestCompare "./$package" \
  -release "$release/release.test" -seed "${2:-1}" -seeds "${3:-200}"
