# The checks are in .ci/run, so that they run in the same way on every machine.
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
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: golang:1.27-bookworm # .ci/run needs Go, root and Debian's packages
      options: --init --shm-size 1g # Chromium needs shared memory
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # Go takes the version from the tags
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: '25'
      - uses: actions/cache@v5
        with:
          path: |
            /root/.cache
            /go/pkg/mod
          key: ci-${{ hashFiles('**/go.sum', 'internal/testkit/kafkatest/**', '.ci/*') }}
          restore-keys: ci-
      - run: chown -R root:root . # git refuses a repository of another user
      - run: HOME=/root bash .ci/run # GitHub changes $HOME, but Maven uses the home directory of root
