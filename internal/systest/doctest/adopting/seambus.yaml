version: 1
service: shop
transport: memory
databases:
  main: {url: "sqlite://shop.db"}
outboxes:
  default: {database: main}
inbox: {database: main}
