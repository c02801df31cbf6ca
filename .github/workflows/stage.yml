# Runs one stage of .ci/run. The scripts install the servers from Debian's packages, so the job runs as root in Debian.
name: stage

on:
  workflow_call:
    inputs:
      stage:
        required: true
        type: string
      minutes:
        required: true
        type: number
      options:
        description: More options for the container.
        type: string
        default: ""

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    container:
      image: golang:1.26-bookworm
      # Without --init a stopped server stays a zombie. PostgreSQL and Chromium need the shared memory.
      options: --init --shm-size=1g ${{ inputs.options }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build programs of earlier commits
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v5 # for the emulator of SQS
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2 # for RabbitMQ, MySQL and the newest PostgreSQL
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: |
            /go/pkg/mod
            ~/.cache
          key: ${{ inputs.stage }}-${{ hashFiles('**/go.sum', 'tools.sum') }}
          restore-keys: ${{ inputs.stage }}-
      - run: bash .ci/run "$STAGE"
        env:
          STAGE: ${{ inputs.stage }}
