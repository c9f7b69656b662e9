#!/usr/bin/env bash
# Checks that Go's C compiler (CC, or go env) finds the C library, which the race detector needs.
# If that compiler is the default gcc, installs it on Debian as root.
set -euo pipefail
cd "$(dirname "$0")"

read -ra compiler <<<"$(go env CC)"
echo '#include <stdlib.h>' | "${compiler[@]}" -E - >/dev/null 2>&1 && exit 0
if [ "${compiler[*]}" = gcc ]; then
  exec ./debian-packages.sh gcc=gcc /usr/include/stdlib.h=libc6-dev
fi
echo "the C compiler of go env CC, '${compiler[*]}', does not run or lacks the headers of the C library" >&2
exit 1
