name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # Every night, the parts of `scripts/test --full` run beside the checks of each change.
        part: >-
          ${{ fromJSON(github.event_name == 'schedule'
          && '["ci", "swiftpm", "programs", "servers", "sanitizers", "mutants", "releases", "optimized", "harness"]'
          || '["ci"]') }}
    container:
      image: swift:6.3-bookworm
      # Tests write into /dev/shm where it has 4 GB and may hold programs. The init reaps the processes that they orphan.
      options: --init --tmpfs /dev/shm:rw,exec,size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          # Some tests build the released commits.
          fetch-depth: 0
          persist-credentials: false
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --global --add safe.directory '*'
      - if: matrix.part == 'servers'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: matrix.part == 'ci'
        run: .ci/run
      - if: matrix.part != 'ci'
        run: scripts/test --part ${{ matrix.part }}

  macos:
    runs-on: macos-26
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: brew install hiredis libpq openssl
      - name: Build the libraries
        run: |
          for library in RedisLocks RedisLocksTesting Reservations ReservationsPostgreSQL ReservationsSQLite; do
            swift build --traits TLS --target "$library"
          done
