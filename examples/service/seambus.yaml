version: 1
service: shop
transport: sql://main # or kafka://127.0.0.1:9092?create.partitions=12
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
inbox: {database: main}
subscriptions:
  orders/billing: {timeout: 10s}
