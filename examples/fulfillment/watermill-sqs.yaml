# The configuration of the fulfillment service. The monolith uses the same broker. To change the broker, change the transport.
version: 1
service: /fulfillment
transport: watermill-sqs://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&create=true&lease=10s&long_poll=2s
outboxes:
  fulfillment: {database: service, lease: 2s, migrate: true}
inbox: {database: service, migrate: true}
subscriptions:
  orders/fulfillment: {retry: {initial_delay: 20ms}}
