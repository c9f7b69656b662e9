#!/usr/bin/env bash
# Makes a copy of Go's runtime in which a seed determines all randomness in a synctest bubble:
# select, map order, math/rand, and the order of simultaneous timers. It prints the overlay for
# `go build -overlay`, and fails if this version of Go lacks a line that it edits.
set -euo pipefail
source=$(go env GOROOT)/src
folder=$1/runtime-$(cat "$(go env GOROOT)/VERSION" "$0" - <<<"$source" | sha256sum | cut -c1-12)
if [ -e "$folder/overlay.json" ]; then
  echo "$folder/overlay.json"
  exit
fi
rm -rf "$folder" && mkdir -p "$folder"/{runtime,context,time}

# edit FILE OLD NEW replaces the only occurrence of OLD.
edit() {
  [ -e "$folder/$1" ] || cat "$source/$1" >"$folder/$1" # cp would keep a read-only mode
  local text
  text=$(cat "$folder/$1")
  if [ "$(grep -cF -- "$2" "$folder/$1")" != 1 ]; then
    echo "seeded.sh does not know this version of Go: $1 should have one line with '$2'" >&2
    exit 1
  fi
  printf '%s\n' "${text/"$2"/"$3"}" >"$folder/$1"
}

edit runtime/rand.go 'globalRand.state.Init(*seed)' '*seed = [32]byte{}; globalRand.state.Init(*seed)'
edit runtime/rand.go 'func rand() uint64 {' 'func rand() uint64 {
	if getg().bubble != nil {
		return simRand()
	}'
edit runtime/select.go 'cheaprandn(uint32(norder + 1))' 'simRandn(uint32(norder + 1))'
edit runtime/time.go 't.rand = cheaprand()' 't.rand = uint32(simRand())'
# No goroutine is preempted, or overtaken by the runtime's background goroutines.
edit runtime/proc.go 'newm(sysmon, nil, -1)' ''
edit runtime/proc.go 'runqput(mp.p.ptr(), gp, next)' 'runqput(mp.p.ptr(), gp, next && gp.bubble != nil)'
# A context cancels its children in creation order. Their map order depends on addresses, which are not seeded.
edit context/context.go '"sync/atomic"' '"sync/atomic"; "maps"; "slices"'
edit context/context.go 'children map[canceler]struct{}' 'born int; children map[canceler]int'
edit context/context.go 'make(map[canceler]struct{})' 'make(map[canceler]int)'
edit context/context.go 'p.children[child] = struct{}{}' 'p.born++; p.children[child] = p.born'
edit context/context.go 'for child := range c.children {' 'var children []canceler
	if len(c.children) > 0 {
		children = slices.SortedFunc(maps.Keys(c.children), func(a, b canceler) int { return c.children[a] - c.children[b] })
	}
	for _, child := range children {'
# select also orders its channels by creation, because it starts their timers in that order.
edit runtime/chan.go 'lock mutex' 'lock mutex; born uintptr'
edit runtime/chan.go 'c.dataqsiz = uint(size)' 'c.dataqsiz = uint(size); c.born = atomic.Xadduintptr(&simChannels, 1)'
edit runtime/select.go 'return uintptr(unsafe.Pointer(c))' 'return c.born'
# A mutex enters starvation mode after a millisecond, which must not depend on real time.
edit runtime/sema.go 'func internal_sync_nanotime() int64 {' 'func internal_sync_nanotime() int64 {
	if getg().bubble != nil {
		return 1
	}'
# Virtual time also advances while a goroutine waits for a mutex that is held during a request.
edit runtime/runtime2.go 'isIdleInSynctest = [len(waitReasonStrings)]bool{' 'isIdleInSynctest = [len(waitReasonStrings)]bool{
	waitReasonSyncMutexLock:    true,
	waitReasonSyncRWMutexLock:  true,
	waitReasonSyncRWMutexRLock: true,'
# A goroutine inherits a wall clock, which may be wrong; see clock.go. The monotonic clock is always right.
edit runtime/runtime2.go 'bubble  *synctestBubble' 'bubble  *synctestBubble; simSkew *int64'
edit runtime/proc.go 'newg.bubble = callergp.bubble' 'newg.bubble, newg.simSkew = callergp.bubble, callergp.simSkew'
edit runtime/time.go 'return sec, nsec, 0' 'if skew := getg().simSkew; skew != nil {
			sec, nsec = (bubble.now+*skew)/1e9, int32((bubble.now+*skew)%1e9)
		}
		return sec, nsec, bubble.now'
edit time/sleep.go 'return newTimer(when(d), 0, goFunc, f, nil)' 'skew := simSwapSkew(nil)
	simSwapSkew(skew)
	return newTimer(when(d), 0, goFunc, func() { simSwapSkew(skew); f() }, nil)'
printf '\n//go:linkname simSwapSkew runtime.simSwapSkew\nfunc simSwapSkew(*int64) *int64\n' >>"$folder/time/sleep.go"
# For speed: most goroutines outgrow their initial stack, and without a collector the runtime does not
# adapt that size.
edit runtime/stack.go 'startingStackSize uint32 = fixedStack' 'startingStackSize uint32 = 16 * fixedStack'
# For speed: without a collector all memory is new, and small pages are slow to fault in.
edit runtime/mem_linux.go '// Disable huge pages if the GODEBUG for it is set.' 'sysHugePageOS(v, n)'

cat >>"$folder/runtime/rand.go" <<'END'

// simState is what seeded.go sets.
//
//go:linkname simState
var simState uint64

// simSwapSkew sets the error of the goroutine's wall clock, in nanoseconds, and returns the previous one.
//
//go:linkname simSwapSkew
func simSwapSkew(skew *int64) (previous *int64) {
	previous, getg().simSkew = getg().simSkew, skew
	return previous
}

// simChannels is how many channels were made.
var simChannels uintptr

// simRand is SplitMix64.
//
//go:nosplit
func simRand() uint64 {
	simState += 0x9e3779b97f4a7c15
	z := simState
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

//go:nosplit
func simRandn(n uint32) uint32 {
	if getg().bubble == nil {
		return cheaprandn(n)
	}
	return uint32(simRand()>>32) % n
}
END

{
  printf '{"Replace": {'
  comma=
  for file in "$folder"/*/*.go; do
    printf '%s\n  "%s/%s": "%s"' "$comma" "$source" "${file#"$folder"/}" "$file"
    comma=,
  done
  printf '\n}}\n'
} >"$folder/overlay.tmp"
mv "$folder/overlay.tmp" "$folder/overlay.json"
echo "$folder/overlay.json"
