name: weekly

on:
  schedule:
    - cron: "17 4 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  weekly:
    strategy:
      fail-fast: false
      matrix:
        stage: [images, migration-tools, pgxpool, full-disk, newest-postgres, older-rabbitmq, scenarios, distant, breaks, soak, long-call, benchmarks, clusters]
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
      minutes: 180
      options: ${{ (matrix.stage == 'images' || matrix.stage == 'full-disk') && '--privileged' || '' }} # they mount file systems

  macos:
    runs-on: macos-15
    timeout-minutes: 60
    env:
      SEAMBUS_TEST_POSTGRES_URL: postgres://seambus@127.0.0.1:5432/postgres?sslmode=disable
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - name: Start PostgreSQL
        run: |
          brew install postgresql@15
          bin=$(brew --prefix postgresql@15)/bin
          "$bin/initdb" -D "$RUNNER_TEMP/postgres" -U seambus --auth=trust --encoding=UTF8 --locale=C
          LC_ALL=C "$bin/pg_ctl" -D "$RUNNER_TEMP/postgres" -l "$RUNNER_TEMP/postgres.log" start
      - run: make test
      - run: make check SINCE=HEAD~1
        env:
          CI: "false" # otherwise a change of examples/orm or examples/redis fails, because this job has no MariaDB or Redis
