#!/usr/bin/env bash
# Runs the short tests of the packages that rely on kgo's internals with the newest franz-go, which
# users may have before go.mod does. It works on copies of go.mod and go.sum.
set -euo pipefail
cd "$(dirname "$0")/.."
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp go.mod go.sum "$scratch"

go get -modfile "$scratch/go.mod" github.com/twmb/franz-go/pkg/kgo@upgrade
go list -modfile "$scratch/go.mod" -m github.com/twmb/franz-go
go test -modfile "$scratch/go.mod" -tags synctests -vet=off -short -cpu 1 -count=1 \
  ./internal/kgox ./member/membertest ./member/internal/fetch/...
