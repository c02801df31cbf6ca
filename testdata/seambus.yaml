# The file of the root package's example.
version: 1
transport: memory
databases:
  main: {url: "sqlite:///example?vfs=memdb"}
outboxes:
  default: {database: main}
inbox: {database: main}
