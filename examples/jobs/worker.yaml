version: 1
service: jobs
transport: sql://main # both processes must reach it, so memory does not work
databases:
  main: {url: "sqlite://jobs.db"}
outboxes:
  default: {database: main}
inbox: {database: main}
subscriptions:
  invoices/billing: {}
