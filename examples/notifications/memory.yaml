# The configuration of the notifications page. The monolith and the fulfillment service use the same broker. To change it, change the transport.
version: 1
service: /notifications
transport: memory
inbox: {database: board, migrate: true}
outboxes:
  default: {database: board, migrate: true}
watch: [board]
