version: 1
transport: memory # for Kafka, SQS, NATS or SQL, change this line and the driver
databases:
  main: {url: "sqlite://shop.db"}
outboxes:
  default: {database: main}
inbox: {database: main}
