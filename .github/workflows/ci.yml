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
        # For each change, the areas run side by side. Every night, `.ci/run` runs beside the parts of `scripts/test --full`.
        part: >-
          ${{ fromJSON(github.event_name == 'schedule'
          && '["ci", "swiftpm", "programs", "servers", "sanitizers", "mutants", "releases", "optimized", "harness", "fresh-system", "fresh-swiftpm"]'
          || '["locks", "reservations", "cli", "service", "docs"]') }}
    container:
      image: swift:6.3-bookworm
      # Tests write to /dev/shm if it has 4 GB and allows executables. The init process reaps their orphans.
      # Only the fresh system needs to mount.
      options: --init --tmpfs /dev/shm:rw,exec,size=6g ${{ startsWith(matrix.part, 'fresh-') && '--privileged' || '' }}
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
      - if: github.event_name != 'schedule'
        run: scripts/test ${{ matrix.part }} --ci
      - if: matrix.part == 'ci'
        run: .ci/run
      - if: github.event_name == 'schedule' && matrix.part != 'ci'
        run: scripts/test --part ${{ matrix.part }}

  macos:
    runs-on: macos-26
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: brew install hiredis libpq openssl pgbouncer pkgconf postgresql redis
      - run: ./scripts/demo locks
      - run: ./scripts/test
      - name: Link and run the README's program
        run: Tests/Manual/run-readme

  other-swift:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # The oldest Swift that the README promises, and the newest release.
        image: ['swift:6.2.3-bookworm', 'swift:latest']
    container: ${{ matrix.image }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install --yes libhiredis-dev libpq-dev libsqlite3-dev libssl-dev
      - run: REDIS_LOCKS_TESTS=all swift build --build-tests
      - run: REDIS_LOCKS_TESTS=all swift build --build-tests --package-path Examples
      # The scripts choose their own build system and flags.
      - run: scripts/demo --once

  starter-image:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          path: swift-redis-locks
      - name: Build the image from a copy, as the manual describes
        run: |
          cp -r swift-redis-locks/Examples/Starter my-shop
          cd my-shop
          sed -i 's|"../.."|"../swift-redis-locks"|' Package.swift
          docker build --build-context library=../swift-redis-locks --tag my-shop .
      - name: Check that the program finds its libraries
        run: docker run --rm my-shop 2>&1 | grep 'The server has failed'
