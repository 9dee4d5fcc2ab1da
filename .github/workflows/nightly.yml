# Runs the checks that are too slow for each pull request. A release requires them too.
name: Nightly

on:
  schedule:
    - cron: '43 1 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: python:3.15-bookworm
      # The test of the package scripts mounts a tmpfs, and Chromium needs shared memory.
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined --shm-size 1g
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # Go takes the version from the tags
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: '25'
      - run: chown -R root:root . # git refuses a repository of another user
      - run: >-
          apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends jq zsh fish rpm
          man-db systemd chromium maven krb5-kdc krb5-admin-server krb5-user nginx haproxy
      - run: HOME=/root make test-all
