name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly-${{ github.ref }}
  cancel-in-progress: false

jobs:
  full:
    name: Full test suite
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # for the latest release
          persist-credentials: false
      - uses: ./.github/actions/setup
      # The runner has PostgreSQL and Chromium, but Ubuntu denies Chromium the user namespaces of its sandbox.
      - name: Allow Chromium's sandbox
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: make full

  simulate:
    name: New simulation seeds (${{ matrix.timeouts }} timeouts)
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        timeouts: [short, usual]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # Each job of each run has its own 1,000 seeds. Re-running a job repeats its seeds.
      - name: Simulate 500 hours
        env:
          JOB_INDEX: ${{ strategy.job-index }}
          TIMEOUTS: ${{ matrix.timeouts }}
        run: |
          seed=$((100000000 + GITHUB_RUN_NUMBER * 10000 + JOB_INDEX * 1000))
          make simulate SEED="$seed" SEEDS=250 HOURS=2 TIMEOUTS="$TIMEOUTS"

  compare:
    name: Members compared with kgo on new seeds
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make compare SEED="$((100000000 + GITHUB_RUN_NUMBER * 1000))" SEEDS=300

  workloads:
    name: Random workloads on new seeds (${{ matrix.target }})
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        target: [compare-backlogs, compare-balance]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # for the latest release
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make ${{ matrix.target }} SEED="$((100000000 + GITHUB_RUN_NUMBER * 1000))"

  components:
    name: List the components to mutate
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - id: list
        run: echo "names=$(make list-mutated | jq -cR 'split(" ")')" >>"$GITHUB_OUTPUT"

  mutate:
    name: Mutation testing (${{ matrix.component }})
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    needs: components
    strategy:
      fail-fast: false
      matrix:
        component: ${{ fromJSON(needs.components.outputs.names) }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make "mutate-$COMPONENT"
        env:
          COMPONENT: ${{ matrix.component }}

  fuzz:
    name: Fuzzing, and parity with Kafka's assignors
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make fuzz
      - run: make -C bench parity
        if: ${{ !cancelled() }}

  oldest-go:
    name: Oldest Go that go.mod allows
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: go
        run: sed -n 's/^go /version=/p' go.mod >>"$GITHUB_OUTPUT"
      - uses: ./.github/actions/setup
        with:
          go-version: ${{ steps.go.outputs.version }}
      - run: make --keep-going unit smoke
        env:
          GOTOOLCHAIN: local

  platforms:
    name: Unit tests (${{ matrix.runner }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        runner: [windows-2025, macos-15]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # The shared setup action needs apt-get.
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: go test -tags synctests -timeout 30m ./...

  franz-go:
    name: Newest franz-go and Go
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # for the latest release
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          go-version: stable # the names of kgo's options, which we read, depend on the compiler
      - run: scripts/upgrade-franz-go.sh
      - run: make --keep-going unit smoke race integration
      # The seeded simulation patches the runtime of one minor version.
      - uses: ./.github/actions/setup
        if: ${{ !cancelled() }}
      - run: make simulate
        if: ${{ !cancelled() }}

  plugins:
    name: Plugins with the library version that they require
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: scripts/get-plugins.sh -test plugin/*

  vulncheck:
    name: Known vulnerabilities
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          go-version: stable # as for the release archives
      - run: make vulncheck
