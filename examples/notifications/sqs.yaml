# The configuration of the notifications page. The monolith and the fulfillment service use the same broker. To change it, change the transport.
version: 1
service: /notifications
transport: sqs://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&fanout=sns&create=true&lease=10s&long_poll=2s
inbox: {database: board, migrate: true}
outboxes:
  default: {database: board, migrate: true}
watch: [board]
