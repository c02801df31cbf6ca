# The configuration of the fulfillment service. The monolith uses the same broker. To change the broker, change the transport.
version: 1
service: /fulfillment
transport: watermill-kafka://${env:SEAMBUS_KAFKA_BROKERS}?create.partitions=4
outboxes:
  fulfillment: {database: service, lease: 2s, migrate: true}
inbox: {database: service, migrate: true}
subscriptions:
  orders/fulfillment: {retry: {initial_delay: 20ms}}
