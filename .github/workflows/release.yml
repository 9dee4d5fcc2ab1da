# Publishes a release for each tag such as v1.2.3 or v1.2.3-rc.1. CONTRIBUTING.md has the steps.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+', 'v[0-9]+.[0-9]+.[0-9]+-*']

permissions: {}

jobs:
  test-all:
    permissions:
      contents: read
    uses: ./.github/workflows/nightly.yml

  release:
    needs: test-all
    runs-on: ubuntu-24.04 # has gh, skopeo and helm
    timeout-minutes: 45
    permissions:
      contents: write # the GitHub release
      packages: write # the image and the chart
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # Go takes the version from the tags
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
          cache: false # no other run can influence a release
      - run: make release
        env:
          MAINTAINER: ${{ vars.MAINTAINER }}
      - run: bash tools/release/publish
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY: ${{ vars.REGISTRY }}
