name: Set up
description: Installs Go, Java and the test dependencies that the runner lacks. It has Docker, Maven and gcc.

inputs:
  go-version:
    description: The version of Go, as for actions/setup-go.
    default: "1.27"

runs:
  using: composite
  steps:
    # The newest patch release. simulate/seeded.sh edits the runtime, so it depends on the minor version.
    - uses: actions/setup-go@v6
      with:
        go-version: ${{ inputs.go-version }}
        check-latest: true
        cache-dependency-path: "**/go.sum"
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    # The project's scripts install packages only as root. promtool.sh needs only current package lists.
    - name: Install kcat and promtool
      shell: bash
      run: |
        sudo apt-get -o Acquire::Retries=3 update
        sudo apt-get -o Acquire::Retries=3 install -y --no-install-recommends kcat
        scripts/promtool.sh --version
