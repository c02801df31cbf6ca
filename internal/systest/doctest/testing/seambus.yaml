version: 1
service: billing
transport: kafka://k1:9092
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
inbox: {database: main}
subscriptions:
  orders/billing: {timeout: 10s}
