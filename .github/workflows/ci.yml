# The checks are in .ci/run, so that they run in the same way on every machine. The chart's tests in real API servers
# have their own workflow, chart.yml.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # This job gives a contributor an early answer. The job ci repeats its checks, and decides whether a change can be merged.
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: golang:1.26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # Go takes the version from the tags
          persist-credentials: false
      # A cache can't be overwritten, so with a shared key, this job would keep the job ci from saving its larger cache.
      - uses: actions/cache@v5
        with:
          path: |
            /root/.cache/go-build
            /go/pkg/mod
          key: check-${{ hashFiles('**/go.sum') }}
          restore-keys: check-
      - run: chown -R root:root . # git refuses a repository of another user
      - run: apt-get update -q && apt-get install -qy --no-install-recommends jq
      - run: HOME=/root GOFLAGS="-trimpath -count=1" make check

  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      # .ci/run needs Go, root and Debian's packages.
      image: golang:1.26-bookworm
      # The test of the package scripts mounts a tmpfs, and Chromium needs shared memory.
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined --shm-size 1g
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # Go takes the version from the tags
          persist-credentials: false
      # GitHub changes $HOME, but Maven uses the home directory of root.
      - uses: actions/cache@v5
        with:
          path: |
            /root/.cache/coordsvc
            /root/.m2
          key: kafka-${{ hashFiles('internal/testkit/kafkatest/**', 'Makefile') }}
          restore-keys: kafka-
      - uses: actions/cache@v5
        with:
          path: |
            /root/.cache/go-build
            /go/pkg/mod
          key: go-${{ hashFiles('**/go.sum') }}
          restore-keys: go-
      - run: chown -R root:root . # git refuses a repository of another user
      - run: HOME=/root bash .ci/run
