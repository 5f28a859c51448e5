# This workflow has never run. Only actionlint and yamllint have checked it.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
  - cron: 17 2 * * *
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  PYTHON: python3

jobs:
  change:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: python:3.15-bookworm  # Debian, because Ubuntu lacks chromium-headless-shell
      options: --init --shm-size=2g  # init reaps the children of servers that tests kill
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0  # the selection of tests and the upgrade tests need the history
    - uses: ./.github/actions/toolchains
    - uses: mamba-org/setup-micromamba@v2
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - run: .ci/run

  nightly-linux:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: python:3.15-bookworm
      options: --init --shm-size=2g
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0
    - uses: ./.github/actions/toolchains
    - uses: mamba-org/setup-micromamba@v2
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - run: .ci/run test-release PART=${{ matrix.part }}/12

  nightly-macos:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]
    runs-on: macos-15
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: ./.github/actions/toolchains
    # .ci/install needs Debian, so tests whose programs are missing are skipped.
    - run: make install test-release PART=${{ matrix.part }}/12

  nightly-cluster:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04  # without a container, because the tests start the images of ClickHouse and Keeper
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: ./.github/actions/toolchains
    - run: sudo apt-get update && sudo apt-get install --yes nginx-light
    - run: make install test-cluster

  nightly-chart:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
    - uses: actions/checkout@v5
    - uses: helm/kind-action@v1
      with:
        cluster_name: spanhouse
    - run: tests/deploy/on_kind.sh
    - if: failure()
      run: kubectl --namespace spanhouse describe pods; kubectl --namespace spanhouse logs spanhouse-0
