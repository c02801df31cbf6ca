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
        stage: [images, migration-tools, pgxpool, race-callers, benchmarks, scenarios, distant, clusters, breaks, simulate, newest, newest-go]
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
      minutes: 120
      options: ${{ matrix.stage == 'images' && '--privileged' || '' }} # buildah mounts file systems
