version: 2

updates:
  # The modules that users import get security updates only, because `go get` raises a user's
  # dependencies to the versions required here. A limit of 0 turns off all other updates.
  # The other modules inherit these versions, so an update may need `go mod tidy` there too.
  - package-ecosystem: gomod
    directories:
      - /
      - /plugin/*
    schedule:
      interval: weekly
    open-pull-requests-limit: 0
    groups:
      security:
        applies-to: security-updates
        patterns: ["*"]

  - package-ecosystem: gomod
    directories:
      - /bench
      - /examples/outbox
      - /examples/stateful
      - /integration
      - /integration/suite
      - /simulate
    schedule:
      interval: monthly
    # Tests must run with the versions that the library and the plugins require.
    ignore:
      - dependency-name: github.com/groupkit/*
      - dependency-name: github.com/twmb/*
      - dependency-name: github.com/go-zookeeper/zk
      - dependency-name: go.opentelemetry.io/*
    groups:
      tests:
        patterns: ["*"]

  - package-ecosystem: gomod
    directory: /tools
    schedule:
      interval: monthly
    # go.mod marks the modules of its tools as indirect.
    allow:
      - dependency-type: all
    groups:
      tools:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directories:
      - /
      - /.github/actions/*
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
