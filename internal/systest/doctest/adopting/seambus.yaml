version: 1
service: shop
transport: sql://main
databases:
  main: {url: "sqlite://shop.db"}
outboxes:
  default: {database: main}
inbox: {database: main}
