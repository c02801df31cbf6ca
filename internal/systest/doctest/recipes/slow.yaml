version: 1
transport: memory
databases:
  main: {url: "${env:DATABASE_URL}", max_open: 8}
inbox: {database: main}
drain_timeout: 2m
subscriptions:
  orders/labels: {concurrency: 500, timeout: 2m}
