name: ci
on: { push: { branches: [main] }, pull_request: {} }
permissions: { contents: read }
concurrency: { group: "${{ github.ref }}", cancel-in-progress: true }

jobs:
  linux:
    runs-on: ubuntu-24.04
    # The gate takes about 35 minutes on two cores, which is what private repositories get.
    timeout-minutes: 90
    steps:
      # The tests against the previous release build it from the history.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: .ci/run

  others:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-26, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      - run: npm run check
      - run: npx vitest run test/process/every-system.test.ts
      - run: npx vitest run --project core --project unit --project alone --project process --tags-filter "!long && !full"
      # What people install.
      - run: npm pack && npm install --global (Get-Item quorate-*.tgz).FullName && quorate --version
        shell: pwsh

  trial:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-26, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      # Nothing is installed yet.
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm run trial
