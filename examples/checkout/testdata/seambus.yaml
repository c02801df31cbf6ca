version: 1
service: shop
transport: sql://main
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
inbox: {database: main}
subscriptions:
  orders/checkout: {begin_with: new}
  payments/checkout: {begin_with: new}
  stock/checkout: {begin_with: new}
  checkout-deadlines/checkout: {}
