#!/usr/bin/env bash
# Checks that users can get each plugin.
#
#   get-plugins.sh [-test] MODULE...
#
# It builds a program that imports the module as `go get` delivers it: without replace directives,
# and so with the library commit that its go.mod requires. HEAD stands in for the published
# repository. -test also runs the module's tests with that commit, which finds missing behavior
# that the compiler cannot see.
set -euo pipefail
cd "$(dirname "$0")/.."
with_tests=false
if [ "${1:-}" = -test ]; then with_tests=true && shift; fi
if [ $# = 0 ]; then
  echo "usage: get-plugins.sh [-test] MODULE..." >&2
  exit 2
fi

library=$(go list -m)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
export GIT_CONFIG_COUNT=2 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*' \
  GIT_CONFIG_KEY_1="url.$folder/origin.insteadOf" GIT_CONFIG_VALUE_1="https://$library"
GOFLAGS="$(go env GOFLAGS) -mod=mod"
export GOPRIVATE=$library GOFLAGS GOWORK=off
if ! [ "$(git rev-parse --is-shallow-repository 2>&1)" = false ]; then
  echo "get-plugins.sh: skipped, because it needs a clone with all commits"
  exit
fi
head=$(git rev-parse HEAD)

# Go looks for commits on branches and tags, and the checkout of a pull request has no branch.
git clone --quiet --bare --shared . "$folder/origin"
git --git-dir "$folder/origin" update-ref refs/heads/main "$head"

# build MODULE uses a separate program for each module. In a shared one, the newest requirement
# would hide an outdated one.
build() (
  cd "$(mktemp -d "$folder/program.XXXXXX")" &&
    printf 'package main\nimport _ "%s"\nfunc main() {}\n' "$library/$1" >main.go &&
    go mod init example.com/program && go get "$library/$1@$head" && go build -o program .
)

run_tests() {
  cp "$1/go.mod" "$1/go.sum" "$folder" &&
    go mod edit -dropreplace "$library" "$folder/go.mod" &&
    go -C "$1" test -modfile "$folder/go.mod" -tags synctests ./...
}

code=0
for module; do
  version=$(git show "HEAD:$module/go.mod" | sed -nE "s|^(require)?[[:space:]]+$library (v[^ ]+).*|\2|p")
  commit=$version
  [[ ! $version =~ [0-9]{14}-([0-9a-f]{12})$ ]] || commit=${BASH_REMATCH[1]}
  # The module cache may still have a commit that a rebase or a squash merge has replaced.
  if ! git merge-base --is-ancestor "$commit" HEAD >"$folder/log" 2>&1; then
    problem="requires library version $version, which is not in the history of HEAD"
  elif ! build "$module" >"$folder/log" 2>&1; then
    problem="does not build with library version $version"
  elif $with_tests && ! run_tests "$module" >"$folder/log" 2>&1; then
    problem="fails its tests with library version $version"
  else
    echo "get-plugins.sh: $module works with library version $version"
    continue
  fi
  cat "$folder/log" >&2
  echo "get-plugins.sh: $module $problem; require a current commit in its go.mod, see Plugins in CONTRIBUTING.md" >&2
  code=1
done
exit $code
