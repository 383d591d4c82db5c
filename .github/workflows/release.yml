# Builds the `quorate` executable on each system and attaches it to the release of a tag such as v0.8.0. A security release of Node
# needs a new release of quorate, because the executable contains Node: raise the version, and push its tag.
# A manual run only builds the files and keeps them as artifacts.
name: release
on: { push: { tags: ["v*"] }, workflow_dispatch: {} }
permissions: { contents: read }

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        # Node doesn't support single executables on Intel Macs (nodejs/node#62893).
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-26, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v7
        with: { node-version: 26, check-latest: true }
      - run: npm ci
      - run: npm run executable
      - run: node scripts/audit.ts
      - if: runner.os == 'Linux'
        run: npx vitest run test/process/cli
        env: { QUORATE_EXECUTABLE: dist/executable/quorate }
      - if: runner.os != 'Linux'
        run: dist/executable/quorate --version
        shell: bash
      - run: mv dist/executable/SHA256SUMS dist/executable/SHA256SUMS-${{ matrix.os }}
        shell: bash
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }}
          path: |
            dist/executable/*.tar.gz
            dist/executable/*.zip
            dist/executable/*.deb
            dist/executable/*.cdx.json
            dist/executable/SHA256SUMS-*

  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    permissions: { contents: write }
    steps:
      - uses: actions/download-artifact@v8
        with: { path: files, merge-multiple: true }
      - run: cat files/SHA256SUMS-* > files/SHA256SUMS && rm files/SHA256SUMS-*
      - run: gh release create "$GITHUB_REF_NAME" files/* --verify-tag --generate-notes --repo "$GITHUB_REPOSITORY"
        env: { GH_TOKEN: "${{ github.token }}" }
