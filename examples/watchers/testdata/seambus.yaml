version: 1
transport: sql://main
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
service: catalog
inbox: {database: main}
watch: [prices]
