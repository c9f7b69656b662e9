name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

# A push cancels the previous run of its branch, except on main.
concurrency:
  group: ci-${{ github.ref == 'refs/heads/main' && github.sha || github.ref }}
  cancel-in-progress: true

jobs:
  # Together, these jobs run the targets of `make lint test extended`. Each gets twice the time that it takes on two
  # cores with an empty cache.
  test:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.minutes }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: Lint and unit tests
            targets: lint test check-api unit-samples unit-large unit-others
            minutes: 45
          - name: Race detector
            targets: race
            minutes: 50
          - name: Simulations and random programs
            targets: simulate compare-releases build-backlogs
            minutes: 30
          - name: Real Kafka
            targets: integration get-plugins
            minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # for the latest release, and the commits that the plugins require
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/run ${{ matrix.targets }}

  build:
    name: Build for every platform
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the version comes from the latest tag
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # it would take the place of the test job's cache, which has the same key
      - run: make vet-platforms
      # An archive contains its Go's standard library, and must outlast the support of the oldest Go.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          check-latest: true
          cache: false
      - run: make release-snapshot
      - name: Run the demo from the Linux archive
        run: |
          (cd dist && sha256sum --check checksums.txt)
          tar -xzf dist/groupctl_*_linux_amd64.tar.gz -C "$RUNNER_TEMP"
          "$RUNNER_TEMP/bin/groupctl" demo
