# Audits the packages that are bundled into quorate. The `npm audit` of its users can't see them.
name: audit
on:
  push: { branches: [main] }
  pull_request: {}
  # Advisories appear without any change here.
  schedule: [{ cron: "17 5 * * 1" }]
permissions: { contents: read }

jobs:
  bundled:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci
      - run: npm run build
      - run: node scripts/audit.ts
