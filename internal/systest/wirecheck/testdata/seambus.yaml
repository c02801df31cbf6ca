version: 1
transport: memory
outboxes: {shop: {}}
inbox: {}
