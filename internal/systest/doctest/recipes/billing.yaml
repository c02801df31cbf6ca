version: 1
service: billing
transport: sql://events
databases:
  main: {url: "${env:BILLING_URL}"}
  events: {url: "${env:EVENTS_URL}"}
inbox: {database: main}
