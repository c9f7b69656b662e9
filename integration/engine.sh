#!/usr/bin/env bash
# Runs a command with a working Docker engine, for the tests of this module.
#
#   engine.sh run -- CMD...   run CMD with DOCKER_HOST set; exit with CMD's code
#   engine.sh start           start a private engine and leave it running
#   engine.sh env             print the export line that reaches the engine
#   engine.sh stop            stop the private engine that `start` left
#
# An engine that already responds, at DOCKER_HOST, a usual socket, docker.host in
# ~/.testcontainers.properties or the current Docker context, is used and never stopped.
# Otherwise, as root on a Debian-like system, this installs docker.io and starts a private dockerd.
# Concurrent runs share it, and the last one stops it.
#
#   GROUPKIT_ENGINE_DATA   its images, kept between runs (/var/cache/groupkit/engine)
#   GROUPKIT_ENGINE_RUN    its socket, pid, locks and log (/run/groupkit)
set -euo pipefail

DATA=${GROUPKIT_ENGINE_DATA:-/var/cache/groupkit/engine}
RUN=${GROUPKIT_ENGINE_RUN:-/run/groupkit}
SOCKET=$RUN/docker.sock
PIDFILE=$RUN/dockerd.pid
REAPERS=$RUN/reapers
LOG=$RUN/dockerd.log
LAUNCHED= # the PID of the dockerd that this process started
DENIED=   # a socket that this user may not write to

say() { printf 'engine.sh: %s\n' "$*" >&2; }
die() { say "$*"; exit 1; }
usage() { sed -n '2,/^set /{/^#/s/^# \{0,1\}//p}' "$0" >&2; exit 2; }

# --- finding an existing engine ---------------------------------------------

# ping URL checks that an engine responds, without the docker CLI. If it cannot check, because curl
# and perl or certificates are missing, it succeeds and leaves the error to the client.
ping() {
  local url=$1
  case $url in
  unix://*)
    local path=${url#unix://}
    [ -S "$path" ] || return 1
    [ -w "$path" ] || { DENIED=$path; return 1; }
    if command -v curl >/dev/null; then
      curl -fsS -m 5 -o /dev/null --unix-socket "$path" http://engine/_ping 2>/dev/null
    elif command -v perl >/dev/null; then
      perl -MIO::Socket::UNIX -e 'alarm 5;
        my $s = IO::Socket::UNIX->new(Peer => shift) or exit 1;
        print $s "GET /_ping HTTP/1.0\r\n\r\n"; exit(<$s> =~ / 200 / ? 0 : 1)' "$path"
    fi ;;
  tcp://* | http://* | https://*)
    [ -z "${DOCKER_TLS_VERIFY:-}" ] || return 0
    command -v curl >/dev/null || return 0
    curl -fsS -m 5 -o /dev/null "http://${url#*://}/_ping" 2>/dev/null ;;
  *) return 0 ;; # ssh:// and npipe://
  esac
}

# property NAME prints a setting of testcontainers, without the backslashes that Java writes.
property() {
  sed -nE "s/^ *$1 *[=:] *//p" "${HOME:-/nonexistent}/.testcontainers.properties" 2>/dev/null | tr -d '\\\r ' | tail -n1
}

# context_host prints the address in the Docker CLI's current context, which Colima and OrbStack set.
# A remote context may be a production host, so it needs DOCKER_HOST.
context_host() { DOCKER_HOST='' docker context inspect --format '{{.Endpoints.docker.Host}}' 2>/dev/null | grep '^unix://'; }

# find_engine sets ENGINE to the address of an engine that this script does not manage. For a
# non-root user, that includes root's private engine.
find_engine() {
  local candidate
  ENGINE=
  if [ -n "${DOCKER_HOST:-}" ] && { [ "$DOCKER_HOST" != "unix://$SOCKET" ] || [ "$(id -u)" != 0 ]; }; then
    if ping "$DOCKER_HOST"; then ENGINE=$DOCKER_HOST; return 0; fi
    [ -n "$DENIED" ] || say "no engine responds at DOCKER_HOST=$DOCKER_HOST, trying the usual sockets"
  fi
  # In the order in which testcontainers tries them.
  for candidate in "$(property tc.host)" unix:///var/run/docker.sock "$(property docker.host)" \
    "unix://${XDG_RUNTIME_DIR:-/nonexistent}/docker.sock" "unix://${HOME:-/nonexistent}"/.docker/{run,desktop}/docker.sock \
    "$(context_host)"; do
    if [ -n "$candidate" ] && ping "$candidate"; then ENGINE=$candidate; return 0; fi
  done
  return 1
}

# --- the private engine -----------------------------------------------------

# require_debian_root exits if no engine can be started here.
require_debian_root() {
  [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null && return 0
  [ -z "$DENIED" ] ||
    die "you may not use the Docker engine at $DENIED: join the group that owns this socket (mostly by \`sudo usermod -aG docker $(id -un)\`) and log in again, or run this as root"
  die "no Docker engine responds at DOCKER_HOST or the usual sockets: start Docker (or set DOCKER_HOST), or run this as root on Debian or Ubuntu, where it installs and starts one itself"
}

install_packages() {
  local missing=()
  command -v dockerd >/dev/null || missing+=(docker.io)
  command -v iptables >/dev/null || missing+=(iptables)
  [ ${#missing[@]} -gt 0 ] || return 0
  say "installing ${missing[*]}"
  export DEBIAN_FRONTEND=noninteractive
  {
    apt-get -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 update &&
      apt-get -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 install -y --no-install-recommends "${missing[@]}"
  } >"$RUN/apt.log" 2>&1 7>&- 8>&- 9>&- ||
    die "apt-get could not install ${missing[*]}: $(grep -m1 '^E:' "$RUN/apt.log" || tail -n1 "$RUN/apt.log") (full log in $RUN/apt.log)"
}

# command_line PID prints the arguments of a process, or nothing if it does not exist. The order of
# the redirections matters, because the shell itself reports a missing file.
command_line() { tr '\0' ' ' 2>/dev/null <"/proc/$1/cmdline" || true; }

# engine_pid prints the PID of our dockerd. PIDs are reused, so its command line must also name our
# pid file.
engine_pid() {
  local pid
  pid=$(cat "$PIDFILE" 2>/dev/null) || return 1
  [ -n "$pid" ] && command_line "$pid" | grep -qF -- "--pidfile=$PIDFILE " || return 1
  echo "$pid"
}

# launch ARGS... starts dockerd and waits up to 60 s until it responds.
launch() {
  local deadline=$((SECONDS + 60))
  rm -f "$SOCKET" "$PIDFILE"
  # A separate session, because after Ctrl-C the tests still need the engine to clean up.
  (
    exec 7>&- 8>&- 9>&-
    cd /
    ulimit -n 1048576 2>/dev/null || ulimit -n "$(ulimit -Hn)" 2>/dev/null || true
    exec setsid dockerd --data-root="$DATA" --exec-root="$RUN/exec" --pidfile="$PIDFILE" \
      --host="unix://$SOCKET" --shutdown-timeout=10 "$@" </dev/null >"$LOG" 2>&1
  ) &
  LAUNCHED=$!
  while [ $SECONDS -lt $deadline ]; do
    if ping "unix://$SOCKET" && engine_pid >/dev/null; then return 0; fi
    kill -0 "$LAUNCHED" 2>/dev/null || return 1
    sleep 0.2
  done
  stop_private
  return 1
}

# start_private starts the private engine unless it is running. The error of a failed start selects
# the options of the next attempt.
start_private() {
  if engine_pid >/dev/null && ping "unix://$SOCKET"; then return 0; fi
  stop_private
  mkdir -p "$DATA" "$RUN/exec"
  local args=()
  for _ in 1 2 3; do
    launch ${args[@]+"${args[@]}"} && return 0
    if grep -qi 'iptables' "$LOG" && ! [ -d "$RUN/bin" ] && command -v iptables-legacy >/dev/null; then
      say "dockerd did not start with this kernel's nftables, trying iptables-legacy"
      mkdir -p "$RUN/bin"
      ln -sf "$(command -v iptables-legacy)" "$RUN/bin/iptables"
      ln -sf "$(command -v ip6tables-legacy || command -v iptables-legacy)" "$RUN/bin/ip6tables"
      export PATH=$RUN/bin:$PATH
    elif grep -qiE 'graph ?driver|storage.driver|overlay' "$LOG" && [ ${#args[@]} = 0 ]; then
      say "dockerd did not start with its own choice of storage, trying vfs (slow, and large on disk)"
      args=(--storage-driver=vfs)
    else
      break
    fi
  done
  die "dockerd did not start: $(grep -E 'level=(fatal|error)|failed to start|^dockerd' "$LOG" | tail -n1) (full log in $LOG)"
}

# end_process PID SECONDS sends SIGTERM, and SIGKILL after that time.
end_process() {
  local pid=$1 deadline=$((SECONDS + $2))
  kill -TERM "$pid" 2>/dev/null || return 0
  while kill -0 "$pid" 2>/dev/null && [ "$(cut -d' ' -f3 "/proc/$pid/stat" 2>/dev/null)" != Z ]; do
    if [ $SECONDS -ge $deadline ]; then kill -KILL "$pid" 2>/dev/null || true; fi
    [ $SECONDS -lt $((deadline + 5)) ] || return 0
    sleep 0.1
  done
}

# stop_private stops our dockerd, and its containerd if dockerd did not.
stop_private() {
  local pid
  # It may not have written its pid file yet.
  if pid=$(engine_pid) || pid=$LAUNCHED && [ -n "$pid" ]; then end_process "$pid" 30; fi
  LAUNCHED=
  pid=$(cat "$RUN/exec/containerd/containerd.pid" 2>/dev/null) || pid=
  if [ -n "$pid" ] && command_line "$pid" | grep -qF "$RUN/exec/containerd/"; then
    end_process "$pid" 10
  fi
  rm -f "$SOCKET" "$PIDFILE"
}

# --- sharing it -------------------------------------------------------------
# fd 9 is locked while the engine starts or stops. fd 8 is locked in shared mode during a run, and
# the kernel releases it however the run ends. The file `keep` marks a `start` without a matching
# `stop`. Reapers lock the file `reapers` in shared mode while they remove the clusters of a
# finished run.

# lock [SECONDS] takes the lock, with an optional timeout.
lock() {
  mkdir -p "$RUN" || die "cannot create $RUN"
  exec 9>>"$RUN/lock"
  flock ${1:+-w "$1"} 9
}
unlock() { exec 9>&-; }

# in_use succeeds if any run holds the engine.
in_use() {
  exec 7>>"$RUN/users"
  if flock -n -x 7; then exec 7>&-; return 1; fi
  exec 7>&-
}

# stop_unused stops the private engine unless a run holds it. It first waits for the reapers.
stop_unused() {
  if in_use; then return 1; fi
  exec 6>>"$REAPERS"
  flock -x -w 60 6 || say "the clusters of a finished run are not removed after 60 s; stopping the engine anyway"
  exec 6>&-
  stop_private
}

# prepare_private takes the lock and starts the engine, which is stopped when this script exits.
# With systemd, it prefers the engine that apt starts.
prepare_private() {
  require_debian_root
  lock
  install_packages
  if [ -d /run/systemd/system ] && find_engine; then unlock; return 0; fi
  trap release EXIT
  trap 'exit 130' INT # otherwise bash continues if its child exits normally on Ctrl-C
  start_private
  ENGINE=unix://$SOCKET
}

# release ends this run's use of the engine. If another run holds the lock for a minute, that
# run is using the engine and will stop it.
release() {
  trap '' INT TERM HUP
  trap - EXIT
  exec 8>&-
  lock 60 || return 0
  [ -e "$RUN/keep" ] || stop_unused || true
  unlock
}

# in_group PGID succeeds if the process group has a live process. Zombies do not count.
in_group() {
  local stat fields
  kill -0 -- "-$1" 2>/dev/null || return 1
  for stat in /proc/[0-9]*/stat; do
    { read -r stat <"$stat"; } 2>/dev/null || continue
    read -ra fields <<<"${stat##*)}" # state, parent, group
    if [ "${fields[2]}" = "$1" ] && [ "${fields[0]}" != Z ]; then return 0; fi
  done
  return 1
}

run() {
  [ "${1:-}" != -- ] || shift
  [ $# -gt 0 ] || usage
  if find_engine; then export DOCKER_HOST=$ENGINE; exec "$@"; fi
  prepare_private
  export DOCKER_HOST=$ENGINE
  if [ "$ENGINE" != "unix://$SOCKET" ]; then exec "$@"; fi
  exec 8>>"$RUN/users"
  flock -s 8
  unlock

  # Job control gives CMD its own process group with default signal handling. This script can then
  # forward a signal, and wait for CMD's cleanup before it stops the engine.
  export GROUPKIT_CLUSTER_REAPER_LOCK=$REAPERS
  local s deadline child='' code=0 signal=''
  for s in INT TERM HUP; do
    # shellcheck disable=SC2064
    trap "signal=$s; [ -z \"\$child\" ] || kill -$s -- \"-\$child\" 2>/dev/null || true" "$s"
  done
  set -m
  "$@" <&0 8>&- &
  child=$!
  set +m
  [ -z "$signal" ] || kill "-$signal" -- "-$child" 2>/dev/null || true
  while :; do
    wait "$child" && code=0 || code=$?
    # wait also returns, with a code above 128, after a trap. CMD may still be running.
    kill -0 "$child" 2>/dev/null || break
  done
  # CMD's children may outlive it: on SIGTERM, `go` leaves its test binaries running.
  deadline=$((SECONDS + 30))
  while in_group "$child" && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
  trap '' INT TERM HUP
  [ -z "$signal" ] || say "stopped by SIG$signal"
  exit "$code"
}

case ${1:-} in
run) shift; run "$@" ;;
start)
  if find_engine; then say "an engine already responds at $ENGINE"; else
    prepare_private
    [ "$ENGINE" != "unix://$SOCKET" ] || touch "$RUN/keep"
    unlock
  fi
  echo "export DOCKER_HOST=$ENGINE" ;;
env)
  if find_engine; then :; elif ping "unix://$SOCKET"; then ENGINE=unix://$SOCKET; else
    die "no engine responds: '$0 start' starts one"
  fi
  echo "export DOCKER_HOST=$ENGINE" ;;
stop)
  [ -d "$RUN" ] || exit 0
  lock
  rm -f "$RUN/keep"
  stop_unused || say "runs still use the engine: the last one to end stops it"
  unlock ;;
*) usage ;;
esac
