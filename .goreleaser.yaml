# Run this with `make release`: scripts/release pins the tools, and decides whether to publish.
version: 2
project_name: seambus

before:
  hooks:
    - scripts/release completions

builds:
  - main: ./cmd/seambus
    # TARGETS replaces this line, so keep it one line.
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64, windows_amd64]
    env: [CGO_ENABLED=0]
    flags: [-trimpath]
    ldflags:
      - -s -w
      - -X github.com/seambus/seambus/cmd/cli.linkedVersion=v{{ .Version }}
      - -X github.com/seambus/seambus/cmd/cli.linkedCommit={{ .FullCommit }}
    mod_timestamp: "{{ .CommitTimestamp }}"
    hooks:
      post:
        - scripts/release licenses {{ .Os }} {{ .Arch }} "{{ .Path }}"

archives:
  - format_overrides:
      - {goos: windows, formats: [zip]}
    files:
      - LICENSE
      - CHANGELOG.md
      - {src: .release/completions, dst: completions}
      - {src: ".release/{{ .Os }}_{{ .Arch }}/licenses", dst: licenses}
      - {src: ".release/{{ .Os }}_{{ .Arch }}/modules.txt", strip_parent: true}

checksum:
  name_template: checksums.txt

changelog:
  disable: true

release:
  prerelease: auto
  header: "[What has changed, and how to upgrade](https://github.com/seambus/seambus/blob/{{ .Tag }}/CHANGELOG.md)"
