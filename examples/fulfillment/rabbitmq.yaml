# The configuration of the fulfillment service. The monolith uses the same broker. To change the broker, change the transport.
version: 1
service: /fulfillment
transport: rabbitmq://${env:SEAMBUS_RABBITMQ_USER}:${env:SEAMBUS_RABBITMQ_PASSWORD}@${env:SEAMBUS_RABBITMQ_SERVERS}?tls=false&create=true&management=${env:SEAMBUS_RABBITMQ_MANAGEMENT} # tls=false is only for a broker on your own machine
outboxes:
  fulfillment: {database: service, lease: 2s, migrate: true}
inbox: {database: service, migrate: true}
subscriptions:
  orders/fulfillment: {retry: {initial_delay: 20ms}}
