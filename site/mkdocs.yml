# The site of the manual. scripts/site fills docs_dir with site/pages.py, and adds the navigation from docs/README.md.
site_name: Seambus
site_description: An event bus for Go services, with an outbox and an inbox
repo_url: https://github.com/seambus/seambus
extra: {api_url: https://pkg.go.dev/github.com/seambus/seambus}
use_directory_urls: false # so the paths of images stay those of the repository

theme:
  name: material
  custom_dir: ../site/theme # from .site, where scripts/site puts this file
  font: false # the site loads nothing from other servers
  # toc.integrate puts the headings of a page into the left column, which leaves more room for code.
  features: [navigation.tabs, navigation.sections, navigation.footer, toc.integrate, content.code.copy, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      accent: blue
      toggle: {icon: material/weather-night, name: Use dark colours}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      accent: blue
      toggle: {icon: material/weather-sunny, name: Use light colours}
extra_css: [site.css]
extra_javascript: [tables.js]

plugins:
  - search:
      # Punctuation divides words too, so that OnMissed finds bus.OnMissed(…).
      separator: '[\s\-,:;!?=\[\](){}"`/]+|\.(?!\d)|&[lg]t;'

markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format ""}
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # as on GitHub

# With --strict, each of these fails the build.
validation:
  links: {not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn}
  nav: {omitted_files: warn}
not_in_nav: |
  /*
  !/docs/
  /docs/*.yml.md
  /docs/*.json.md
