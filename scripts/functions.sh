# Sourced in the repository's root. ONLY, a regular expression, selects functions by name.

# Prints a line for each folder: its path, then the selected functions that have a line matching $1.
# A function that is neither a test nor a target stands for all tests, because any of them may call it.
functions() {
  grep -rlE --include='*_test.go' "$1" -- */ | grep -v '^internal/testutil/randomtest/' |
    pattern=$1 xargs awk '
      /^func / { name = $2; sub(/[[(].*/, "", name); if (name !~ /^(Test|Fuzz)/) name = "Test.*" }
      $0 ~ ENVIRON["pattern"] && name ~ ENVIRON["ONLY"] {
        folder = FILENAME; sub(/\/[^\/]*$/, "", folder); names[folder] = names[folder] " " name
      }
      END { for (folder in names) print folder names[folder] }' | sort
}
