version: 1
transport: memory
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {}
inbox: {}
schema_registry:
  url: ${env:REGISTRY_URL}
  user: shop
  password: ${env:REGISTRY_PASSWORD}
  topics: [orders]
