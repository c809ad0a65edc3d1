# The make targets of .ci/run, as parallel jobs, and all tests once a week.
# Tests download no data, so those that need a missing data set are skipped.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

env:
  OMP_NUM_THREADS: "1"

jobs:
  make:
    name: make ${{ matrix.target }}
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        target: [demo, lint, docs, test, test-capabilities]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Install Fashion-MNIST
        if: startsWith(matrix.target, 'test')
        run: sudo apt-get update -q && sudo apt-get install -y -q dataset-fashion-mnist
      - run: make ${{ matrix.target }}
        env:
          # Set this repository variable to PyTorch's index of CPU builds to avoid the download of CUDA.
          PIP_EXTRA_INDEX_URL: ${{ vars.PIP_EXTRA_INDEX_URL }}

  all:
    name: make test-all
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Install Fashion-MNIST
        run: sudo apt-get update -q && sudo apt-get install -y -q dataset-fashion-mnist
      - run: make test-all
        env:
          PIP_EXTRA_INDEX_URL: ${{ vars.PIP_EXTRA_INDEX_URL }}
