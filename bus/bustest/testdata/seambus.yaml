version: 1
service: billing
transport: kafka://${env:KAFKA_BROKERS}
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main, require_tx: true}
inbox: {database: main}
subscriptions:
  orders/billing:
    on_dead: hold
    retry: {max_attempts: 3, initial_delay: 1ms}
