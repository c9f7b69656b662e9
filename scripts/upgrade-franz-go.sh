#!/usr/bin/env bash
# Upgrades franz-go and its packages (kadm, kfake, kmsg and plugins) to their newest versions in
# every module, and prints the versions. It edits go.mod and go.sum files, and testedVersion in internal/kgox.
set -euo pipefail
cd "$(dirname "$0")/.."

modules=()
while read -r file; do
  module=$(dirname "$file")
  modules+=("$module")
  # Unlike @latest, @upgrade keeps a required commit that is newer than the newest tag.
  sed -nE 's|^(require)?[[:space:]]+(github\.com/twmb/franz-go[^ ]*) v.*|\2@upgrade|p' "$file" | xargs go -C "$module" get
done < <(git grep -lF github.com/twmb/franz-go -- go.mod '*/go.mod')

# Modules replace each other with local directories, so tidy them only after all are upgraded.
for module in "${modules[@]}"; do go -C "$module" mod tidy; done

# A test requires the advice of kgox.Check to name the version in go.mod.
version=$(go list -m -f '{{.Version}}' github.com/twmb/franz-go)
sed -i.bak -E "s/(testedVersion = )\".*\"/\1\"$version\"/" internal/kgox/check.go
rm internal/kgox/check.go.bak

git grep -hoE 'github\.com/twmb/franz-go[^ ]* v[^ ]+' -- go.mod '*/go.mod' | sort -u
