version: 1
service: invoicing
transport: sql://main
databases:
  main:
    url: ${env:DATABASE_URL}
outboxes:
  default: {}
inbox: {}
payloads:
  url: ${env:PAYLOADS_URL}
  retention: 30d
