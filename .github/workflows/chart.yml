# Installs the Helm chart into real Kubernetes API servers. These tests are not in .ci/run, because building two
# Kubernetes versions is slow, and only the chart needs them.
name: Chart

on:
  push:
    branches: [main]
    paths: &paths [deploy/helm/**, tools/kubernetes/**, tools/helm/**, .github/workflows/chart.yml]
  pull_request:
    paths: *paths
  schedule:
    - cron: '17 4 * * 1' # every Monday
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: chart-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  api-servers:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
          cache: false # the build cache of Kubernetes would evict the caches of ci.yml
      - uses: actions/cache@v5
        with:
          path: ~/.cache/coordsvc/kubernetes
          key: kubernetes-${{ hashFiles('tools/kubernetes/**') }}
      - run: make kubernetes
      - run: make chart-test-server
