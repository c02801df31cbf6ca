# The configuration of the fulfillment service. The monolith uses the same broker. To change the broker, change the transport.
# watermill-sql does not support SQLite, so add --db postgres://…. With --db mysql://… also add --chaos=false:
# chaos publishes from a handler, which waits there for the lock of its own subscription.
version: 1
service: /fulfillment
transport: watermill-sql://service?create=true&poll=20ms
outboxes:
  fulfillment: {database: service, lease: 2s, migrate: true}
inbox: {database: service, migrate: true}
subscriptions:
  orders/fulfillment: {retry: {initial_delay: 20ms}}
