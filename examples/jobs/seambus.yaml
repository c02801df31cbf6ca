version: 1
service: jobs
transport: sql://main # all processes must reach it, so memory does not work
databases:
  main: {url: "sqlite://jobs.db"}
outboxes:
  default: {database: main}
  bulk: {database: main, prefix: bulk_}
inbox: {database: main}
schedules:
  billing: {outbox: default}
watch: [balances]
subscriptions:
  invoices/billing: {}
  indexing/search: {}
  urgent-mails/mailer: {}
  bulk-mails/mailer: {}
  ticks/schedules: {}
  reports/reports: {}
  batches/fan-in: {}
  webhooks/sender: {}
  videos/poller: {}
  exports/exporter: {}
