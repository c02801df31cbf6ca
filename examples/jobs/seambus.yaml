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
subscriptions: # on_dead: pass, because a job that is given up must not stop later jobs of its key
  invoices/billing: {on_dead: pass}
  indexing/search: {on_dead: pass}
  urgent-mails/mailer: {on_dead: pass}
  bulk-mails/mailer: {on_dead: pass}
  ticks/schedules: {on_dead: pass}
  reports/reports: {on_dead: pass}
  batches/fan-in: {}
  webhooks/sender: {on_dead: pass}
  videos/poller: {on_dead: pass}
  exports/exporter: {}
