#!/usr/bin/env bash
# get-plugins.sh MODULE... builds a program that imports the modules as `go get` delivers them to
# users: without replace directives, and so with the library commit that their go.mod files
# require. HEAD stands in for the published repository.
set -euo pipefail
cd "$(dirname "$0")/.."
library=$(go list -m)
export GIT_CONFIG_COUNT=2 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*' \
  GIT_CONFIG_KEY_1="url.$PWD.insteadOf" GIT_CONFIG_VALUE_1="https://$library"
if ! [ "$(git rev-parse --is-shallow-repository 2>&1)" = false ]; then
  echo "get-plugins.sh: skipped, because it needs a clone with all commits"
  exit
fi
head=$(git rev-parse HEAD)
modules=()
for module; do modules+=("$library/$module@$head"); done
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
{
  echo 'package main'
  for module; do echo "import _ \"$library/$module\""; done
  echo 'func main() {}'
} >"$folder/main.go"
cd "$folder"
export GOPRIVATE=$library GOFLAGS=-mod=mod GOWORK=off
log=$folder/log
{ go mod init example.com/program && go get "${modules[@]}" && go build -o program .; } >"$log" 2>&1 || {
  cat "$log"
  echo "get-plugins.sh: users cannot get $*; name a newer commit of the library in their go.mod files, see Plugins in CONTRIBUTING.md"
  exit 1
}
echo "get-plugins.sh: go get works for $*"
