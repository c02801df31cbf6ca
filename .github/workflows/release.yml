# A tag publishes the command's archives and its image.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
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
