version: 1
service: shop
transport: ${env:REDIS_URL}
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
inbox: {database: main}
subscriptions:
  orders/billing: {concurrency: 4, timeout: 10s}
