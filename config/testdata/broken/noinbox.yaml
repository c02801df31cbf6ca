# Settings that need an inbox.
version: 1
transport: kafka://127.0.0.1:9092
defaults: {durable_attempts: true}
subscriptions:
  orders/fulfillment: {on_dead: hold, retry: {max_delay: 1h}}
  orders/mail: {begin_with: new}
