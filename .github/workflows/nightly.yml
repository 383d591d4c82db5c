# All tests, with outside programs and all releases, and the search with fresh seeds.
name: nightly
on: { schedule: [{ cron: "23 2 * * *" }], workflow_dispatch: {} }
permissions: { contents: read }

jobs:
  full:
    runs-on: ubuntu-24.04
    # Ubuntu has no real packages of the browsers. The tests make networks and disks, which needs the privileges.
    container: { image: "node:26-bookworm", options: --privileged --init }
    timeout-minutes: 240
    steps:
      # The tests against older releases build them from the history.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      # The checkout belongs to another user than the container's. The tests have their own home, so the setting is system-wide.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with: { init-shell: none }
      - run: .ci/install-programs
      # A missing program fails the run, instead of skipping its tests.
      - run: npm run test:full
        env: { QUORATE_DESKTOP: required }

  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      # A repeated run keeps its ID, and so its seeds.
      - run: npm run search -- --label "$GITHUB_RUN_ID"

  # A change to the product can silently weaken a search.
  seeded-bugs:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      - run: npm run seeded-bugs
