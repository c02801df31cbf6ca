# A tag publishes the command's archives and its image. A tag such as v1.0.0-rc.1 makes a pre-release.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Refuse a release that says it is not tagged yet
        run: scripts/release check "$GITHUB_REF_NAME"

  check:
    needs: tag
    uses: ./.github/workflows/stage.yml
    with:
      stage: release
      minutes: 45

  publish:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write # the release
      packages: write # the image
    env:
      IMAGE: ghcr.io/${{ github.repository }}:${{ github.ref_name }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache: false
      - name: Build the image
        run: docker build --build-arg VERSION="$GITHUB_REF_NAME" --build-arg COMMIT="$GITHUB_SHA" -t seambus .
      - name: Build and publish the archives
        run: scripts/release publish
        env:
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }} # the commit may also have the tag of a candidate
          GITHUB_TOKEN: ${{ github.token }}
      - name: Add the licences to the image, and publish it
        run: |
          texts=$(mktemp -d)
          tar -xzf dist/seambus_*_linux_amd64.tar.gz -C "$texts" LICENSE licenses modules.txt
          printf 'FROM seambus\nCOPY . /usr/share/doc/seambus/\n' | docker build -t "${IMAGE,,}" -f - "$texts"
          docker login ghcr.io -u "$GITHUB_ACTOR" --password-stdin <<<"$GITHUB_TOKEN"
          docker push "${IMAGE,,}"
        env:
          GITHUB_TOKEN: ${{ github.token }}
