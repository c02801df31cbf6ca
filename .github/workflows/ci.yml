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
        stage: [static, test, servers, race, examples]
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
      minutes: 45
