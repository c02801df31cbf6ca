version: 1
transport: memory # for another broker, change this line and the driver
databases:
  main: {url: "sqlite://shop.db"}
outboxes:
  default: {database: main}
inbox: {database: main}
