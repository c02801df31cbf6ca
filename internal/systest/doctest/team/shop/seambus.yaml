version: 1
service: shop
transport: "${env:BROKER_URL}"
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
inbox: {database: main}
subscriptions: # topic/group
  orders/billing: {}
  invoices/shipping: {}
