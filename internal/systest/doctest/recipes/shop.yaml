version: 1
service: shop
transport: sql://events # or a broker
databases:
  main: {url: "${env:SHOP_URL}"}
  events: {url: "${env:EVENTS_URL}"}
outboxes:
  default: {database: main}
