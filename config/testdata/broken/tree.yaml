# Valid YAML that is not a configuration.
version: 1
transport: {memory: {}, kafka: {brokers: [127.0.0.1:9092]}}
databases: &all
  main: {url: "sqlite://a.db"}
outboxes: *all
defaults:
  <<: 3s
  [timeout]: 3s
---
version: 1
