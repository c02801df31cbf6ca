version: 1
transport: memory
databases:
  main: {url: "${env:DATABASE_URL}", max_open: 8}
inbox: {database: main}
subscriptions:
  orders/mail: {concurrency: 500}
