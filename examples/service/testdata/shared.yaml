version: 1
service: shop
transport: sql://events
databases:
  main: {url: "${env:DATABASE_URL}"} # this service's own
  events: {url: "${env:EVENTS_URL}"} # the same for all services
outboxes:
  default: {database: main}
