version: 1
service: shop
transport: sql://main
baggage: true
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
inbox: {database: main}
