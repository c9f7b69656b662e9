#!/usr/bin/env bash
# Installs the packages for missing commands and files, on Debian as root.
#
#   debian-packages.sh NEED=PACKAGE[,PACKAGE...] ...
#
# A NEED is a command, or the absolute path of a file. PACKAGE may list alternatives separated by
# |, and the first that this Debian release has is used.
#
# On other systems it prints what is missing and fails. If nothing is missing it does nothing.
set -euo pipefail

missing=() packages=()
for need in "$@"; do
  name=${need%%=*}
  case $name in
  /*) ! [ -e "$name" ] || continue ;;
  *) ! command -v "$name" >/dev/null || continue ;;
  esac
  missing+=("$name")
  IFS=, read -ra names <<<"${need#*=}"
  packages+=("${names[@]}")
done
[ ${#missing[@]} -gt 0 ] || exit 0

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  echo "${missing[*]} not found: install the package that has it (on Debian: ${packages[*]//|/ or })" >&2
  exit 1
fi
# Test targets run concurrently, and `apt-get update` does not wait for its lock.
[ -n "${GROUPKIT_APT_LOCKED:-}" ] || GROUPKIT_APT_LOCKED=1 exec flock --close "$0" "$0" "$@"
export DEBIAN_FRONTEND=noninteractive
log=$(mktemp)
trap 'rm -f "$log"' EXIT
fail() {
  cat "$log" >&2
  echo "apt-get could not install $*; its output is above" >&2
  exit 1
}
options=(-o DPkg::Lock::Timeout=300 -o Acquire::Retries=3)
apt-get "${options[@]}" update >"$log" 2>&1 || fail "${packages[@]}"

chosen=()
for names in "${packages[@]}"; do
  IFS='|' read -ra alternatives <<<"$names"
  for name in "${alternatives[@]}"; do
    [[ $(LC_ALL=C apt-cache policy "$name") =~ Candidate:\ [^\(] ]] || continue
    chosen+=("$name")
    continue 2
  done
  chosen+=("${alternatives[0]}") # apt-get then reports the error
done
echo "installing ${chosen[*]}" >&2
apt-get "${options[@]}" install -y --no-install-recommends "${chosen[@]}" >>"$log" 2>&1 || fail "${chosen[@]}"
