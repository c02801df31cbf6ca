version: 1
service: shop
transport: sql://main
propagate_headers: [tenant, user]
databases:
  main: {url: "${env:DATABASE_URL}"}
outboxes:
  default: {database: main}
inbox: {database: main}
