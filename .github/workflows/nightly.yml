name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        stage: [mysql, race-callers, newest, simulate, foreign-clients]
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
      minutes: 120
