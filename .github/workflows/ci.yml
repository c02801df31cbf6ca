name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        stage: [static, test, newest-go, callers, race-core, race-transports, race-system, examples, release]
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
      minutes: 45
