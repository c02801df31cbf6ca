# What the rules of alerts.yml must say to some series; `make alerts-check` runs it.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series: # at minute 0 mail is killed and audit hangs; billing only restarts
      - series: seambus_status_level
        values: 3x20
      - series: seambus_status_problem{service_name="shop",topic="orders",group="mail",problem="stopped"}
        values: _ _ 1x18
      - series: seambus_status_problem{service_name="shop",topic="orders",group="audit",problem="stalled"}
        values: _ _ _ _ 1x16
      - series: seambus_status_problem{service_name="shop",topic="orders",group="billing",problem="stopped"}
        values: _ _ 1 stale
      - series: seambus_status_problem{service_name="shop",topic="orders",group="search",problem="retrying"}
        values: 1x20
      - series: seambus_status_problem{service_name="shop",topic="orders",group="stock",problem="unreachable"}
        values: 1x20
    alert_rule_test:
      - eval_time: 3m
        alertname: SeambusGroupStopped
        exp_alerts:
          - exp_labels: {severity: critical, service_name: shop, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail has stopped consuming orders"
              description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
      - eval_time: 5m
        alertname: SeambusGroupStopped
        exp_alerts:
          - exp_labels: {severity: critical, service_name: shop, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail has stopped consuming orders"
              description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
          - exp_labels: {severity: critical, service_name: shop, topic: orders, group: audit}
            exp_annotations:
              summary: "Group audit has stopped consuming orders"
              description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
      - eval_time: 14m
        alertname: SeambusGroupLate
        exp_alerts: []
      - eval_time: 15m
        alertname: SeambusGroupLate
        exp_alerts:
          - exp_labels: {severity: warning, service_name: shop, topic: orders, group: search}
            exp_annotations:
              summary: "Group search has high consumer lag on orders"
              description: "The group cannot keep up, or events are waiting in the inbox. Run seambus status and seambus waiting list."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#high-consumer-lag"
      - eval_time: 2m
        alertname: SeambusUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, service_name: shop}
            exp_annotations:
              summary: "The broker or a database of shop cannot be read"
              description: "Until this is fixed, alerts cannot detect whether its groups are running. Run seambus status to see the error."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - eval_time: 20m
        alertname: SeambusStatusUnknown
        exp_alerts: []
  - interval: 1m
    input_series: # on SQS one key of billing is late from minute 3 on; the age of mail's events stays unknown
      - series: seambus_status_level
        values: 2x20
      - series: seambus_status_problem{service_name="shop",topic="orders",group="billing",problem="behind"}
        values: _ _ _ 1x17
      - series: seambus_status_problem{service_name="post",topic="parcels",group="mail",problem="unknown"}
        values: 1x20
    alert_rule_test:
      - eval_time: 18m
        alertname: SeambusGroupLate
        exp_alerts:
          - exp_labels: {severity: warning, service_name: shop, topic: orders, group: billing}
            exp_annotations:
              summary: "Group billing has high consumer lag on orders"
              description: "The group cannot keep up, or events are waiting in the inbox. Run seambus status and seambus waiting list."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#high-consumer-lag"
      - eval_time: 15m
        alertname: SeambusStatusUnknown
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The status of some consumer groups is unknown"
              description: "Make sure that seambus metrics is running with the --config of every service. Run seambus status to see what is unknown."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
  - interval: 1m
    input_series: # mail only retries, and nothing reports a status
      - series: seambus_bus_lag{topic="orders",group="mail"}
        values: 25-1x20
      - series: seambus_bus_events_total{topic="orders",group="mail",outcome="retried"}
        values: 0+10x20
    alert_rule_test:
      - eval_time: 20m
        alertname: SeambusGroupStandsStill
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail is making no progress on orders, with a lag of 5 events"
              description: "Its handlers are failing or hanging, it is paused, or the broker is not delivering to it. Check /readyz and the logs of its processes."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
      - eval_time: 15m
        alertname: SeambusStatusUnknown
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The status of some consumer groups is unknown"
              description: "Make sure that seambus metrics is running with the --config of every service. Run seambus status to see what is unknown."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
  - interval: 1m
    input_series:
      - series: 'seambus_verify_missing_events{topic="orders",group="billing"}'
        values: "205x70"
      - series: 'seambus_verify_missing_events{topic="orders",group="mail"}'
        values: "0x70"
      - series: 'seambus_verify_orphan_events{topic="orders",group="billing"}'
        values: "2x70"
      - series: seambus_verify_unknown
        values: "1x70"
    alert_rule_test:
      - eval_time: 2m
        alertname: SeambusEventsMissing
        exp_alerts:
          - exp_labels: { severity: critical, topic: orders, group: billing }
            exp_annotations:
              summary: "Group billing is missing 205 events on orders"
              description: "Run seambus verify, and repair before the outbox deletes the events."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#check-for-lost-events"
      - eval_time: 2m
        alertname: SeambusProducerLostEvents
        exp_alerts:
          - exp_labels: { severity: critical, topic: orders, group: billing }
            exp_annotations:
              summary: "Group billing has handled 2 events on orders that their producer has lost"
              description: "Run seambus verify to list their keys."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#a-producers-database-was-restored"
      - eval_time: 62m
        alertname: SeambusNotVerified
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "Could not verify that all events have arrived"
              description: "Run seambus verify to see what could not be checked."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#check-for-lost-events"
  - interval: 1m
    input_series:
      - series: seambus_outbox_oldest_unpublished_seconds{outbox="seambus"}
        values: 0x5 61+60x10
      - series: seambus_outbox_oldest_unpublished_seconds{service_name="shop",outbox="imports"}
        values: 61+60x15
      - series: seambus_status_problem{service_name="shop",outbox="imports",problem="backlog"}
        values: 1x60
      - series: seambus_outbox_failed{outbox="seambus"}
        values: 0x15
    alert_rule_test:
      - eval_time: 5m
        alertname: SeambusOutboxStalled
        exp_alerts: []
      - eval_time: 10m # above 60 s since minute 6: not yet
        alertname: SeambusOutboxStalled
        exp_alerts: []
      - eval_time: 11m
        alertname: SeambusOutboxStalled
        exp_alerts:
          - exp_labels: {severity: critical, outbox: seambus}
            exp_annotations:
              summary: "Outbox seambus: the oldest unpublished event has been waiting for 6m 1s"
              description: "The relay is down or cannot reach the broker, or a failed row is blocking its key. Run seambus outbox status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-is-not-draining"
      - eval_time: 11m
        alertname: SeambusOutboxFailed
        exp_alerts: []
      - eval_time: 59m
        alertname: SeambusOutboxLate
        exp_alerts: []
      - eval_time: 59m
        alertname: SeambusGroupLate
        exp_alerts: []
      - eval_time: 60m
        alertname: SeambusOutboxLate
        exp_alerts:
          - exp_labels: {severity: warning, service_name: shop, outbox: imports}
            exp_annotations:
              summary: "Outbox imports: a key has had a backlog for an hour"
              description: "Nothing has failed, and other keys are still being published. This key receives events faster than they can be published one at a time."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-is-not-draining"
  - interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 10m
        alertname: SeambusOutboxUnseen
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The outboxes are not being monitored"
              description: "seambus metrics is not running, or Prometheus is not scraping it. Until this is fixed, alerts cannot detect unpublished events."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
  - interval: 1m
    input_series:
      - series: seambus_outbox_reader_up{outbox="seambus"}
        values: 1x5 0x10
      - series: seambus_inbox_reader_up
        values: 1x15
      - series: seambus_inbox_dead_letters{group="mail",class="permanent"}
        values: 0x5 2x10
      - series: seambus_inbox_dead_letters{group="mail",class="contract"}
        values: 0x5 1x10
      - series: seambus_inbox_contract_breaks{group="mail"}
        values: 0x5 1x10
      - series: seambus_inbox_held_keys{group="mail"}
        values: 3x20
      - series: seambus_inbox_held_events{group="mail"}
        values: 12x20
      - series: seambus_inbox_oldest_parked_seconds{group="mail"}
        values: 86401+60x20
      - series: seambus_bus_dead_letters_total{topic="orders",group="mail",event_type="order.placed",class="contract"}
        values: 0x5 1x10
    alert_rule_test:
      - eval_time: 5m
        alertname: SeambusDeadLetters
        exp_alerts: []
      - eval_time: 8m
        alertname: SeambusOutboxReaderDown
        exp_alerts:
          - exp_labels: {severity: critical, outbox: seambus}
            exp_annotations:
              summary: "Outbox seambus cannot be read"
              description: "The database is not responding, or its schema does not match this release. Until this is fixed, alerts cannot detect unpublished events. Check the log of seambus metrics."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - eval_time: 8m
        alertname: SeambusInboxReaderDown
        exp_alerts: []
      - eval_time: 8m
        alertname: SeambusOutboxUnseen
        exp_alerts: []
      - eval_time: 8m
        alertname: SeambusDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, group: mail}
            exp_annotations:
              summary: "Group mail has 3 dead letters"
              description: "12 later events are blocked by dead letters or retries. Run seambus deadletter list, then redrive or discard them."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - eval_time: 8m
        alertname: SeambusContractBreaks
        exp_alerts:
          - exp_labels: {severity: critical, group: mail}
            exp_annotations:
              summary: "Group mail: 1 events violate their contract"
              description: "A producer is sending events that the contract does not allow, or the consumer's contract is outdated. Run seambus deadletter list --class contract."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - eval_time: 8m
        alertname: SeambusDeadLetterTopic
        exp_alerts:
          - exp_labels: {severity: warning, group: mail, topic: orders, class: contract}
            exp_annotations:
              summary: "Group mail is dead-lettering events on orders: contract"
              description: "Run seambus deadletter list. If the group has no inbox, the events are on its dead-letter topic, and this is the only alert."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - eval_time: 15m
        alertname: SeambusInboxKeysHeld
        exp_alerts:
          - exp_labels: {severity: warning, group: mail}
            exp_annotations:
              summary: "Group mail: 3 keys are blocked by a dead letter, a long delay or a backfill"
              description: "Run seambus deadletter list --all, then redrive or discard the dead letter."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - eval_time: 15m
        alertname: SeambusParkedTooLong
        exp_alerts:
          - exp_labels: {severity: warning, group: mail}
            exp_annotations:
              summary: "Group mail: an event has been waiting in the inbox for 1d 0h 15m 1s"
              description: "Run seambus deadletter list, then redrive or discard the dead letter."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
  - interval: 1m
    input_series: # mail was removed from the program, billing runs
      - series: seambus_log_group_idle_seconds{topic="orders",group="mail"}
        values: 86340+60x30
      - series: seambus_log_group_idle_seconds{topic="orders",group="billing"}
        values: 0x30
    alert_rule_test:
      - eval_time: 15m
        alertname: SeambusLogGroupAbandoned
        exp_alerts: []
      - eval_time: 20m
        alertname: SeambusLogGroupAbandoned
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail on orders has had no members for 1d 0h 19m 0s"
              description: "The sql transport retains the topic's events for this group, so its table keeps growing. Restart the group, or remove it with seambus log remove."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/groups.md#retire-a-group"
  - interval: 1m
    input_series: # mail stands still from minute 20 on, billing is behind and works
      - series: seambus_bus_lag{topic="orders",group="mail",instance="a"}
        values: 5x60
      - series: seambus_bus_lag{topic="orders",group="mail",instance="b"}
        values: 5x60
      - series: seambus_bus_events_total{topic="orders",group="mail",event_type="order.placed",outcome="handled",instance="a"}
        values: 0+10x20 200x40
      - series: seambus_bus_lag{topic="orders",group="billing",instance="a"}
        values: 5000x60
      - series: seambus_bus_events_total{topic="orders",group="billing",event_type="order.placed",outcome="handled",instance="a"}
        values: 0+10x60
    alert_rule_test:
      - eval_time: 45m
        alertname: SeambusGroupStandsStill
        exp_alerts: []
      - eval_time: 55m
        alertname: SeambusGroupStandsStill
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail is making no progress on orders, with a lag of 5 events"
              description: "Its handlers are failing or hanging, it is paused, or the broker is not delivering to it. Check /readyz and the logs of its processes."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
  - interval: 1m
    input_series: # audit ignores nearly all that comes, which is not counted, and keeps up
      - series: seambus_bus_lag{topic="orders",group="audit",instance="a"}
        values: 7 3 9 5 8 2 6 4 7 3 9 5 8 2 6 4 7 3 9 5 8 2 6 4 7 3 9 5 8 2 6 4 7 3 9 5 8 2 6 4
    alert_rule_test:
      - eval_time: 35m
        alertname: SeambusGroupStandsStill
        exp_alerts: []
  - interval: 1m
    input_series: # stale events that stay, and some that an operator has handled
      - series: seambus_inbox_stale_events{group="mail"}
        values: 0 22x5
      - series: seambus_inbox_stale_events{group="billing"}
        values: 3 3 0x4
    alert_rule_test:
      - eval_time: 3m
        alertname: SeambusStaleEvents
        exp_alerts:
          - exp_labels: { severity: warning, group: mail }
            exp_annotations:
              summary: "Group mail: 22 stale events arrived after a higher version and were not handled"
              description: "Run seambus deadletter list --stale, then redrive or discard them."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#stale-events"
  - interval: 1m
    input_series: # a pause that was forgotten
      - series: seambus_bus_paused{topic="orders",group="mail"}
        values: 1x70
      - series: seambus_bus_paused{topic="orders",group="billing"}
        values: 1x30 0x40
    alert_rule_test:
      - eval_time: 59m
        alertname: SeambusSubscriptionPaused
        exp_alerts: []
      - eval_time: 65m
        alertname: SeambusSubscriptionPaused
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail has been paused on orders for an hour"
              description: "Its events are waiting on the broker, which deletes them when its retention expires. Run seambus inbox pauses, then seambus inbox resume."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#pause-a-subscription"
  - interval: 1m
    input_series: # a long outage and a short one
      - series: seambus_bus_outage{topic="orders",group="mail"}
        values: 1x10
      - series: seambus_bus_outage{topic="orders",group="billing"}
        values: 0 0 1 1 0x6
    alert_rule_test:
      - eval_time: 3m
        alertname: SeambusHandlerOutage
        exp_alerts:
          - exp_labels: { severity: warning, topic: orders, group: mail }
            exp_annotations:
              summary: "The circuit breaker of group mail is open on orders"
              description: "All handler calls are failing. Events wait until the cause is fixed, but are dead-lettered after outage_wait. Check the service's log for the error."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-dependency-is-down"
  - interval: 1m
    input_series: # one incident of each kind
      - series: seambus_bus_incident{topic="orders",group="stall",kind="stall"}
        values: 1x3
      - series: seambus_bus_incident{topic="orders",group="loss",kind="loss"}
        values: 1x3
      - series: seambus_bus_incident{topic="orders",group="disorder",kind="disorder"}
        values: 1x3
    alert_rule_test:
      - eval_time: 2m
        alertname: SeambusTransportStalled
        exp_alerts:
          - exp_labels: { severity: warning, topic: orders, group: stall }
            exp_annotations:
              summary: "The transport is stalled on orders"
              description: "Calls to the broker are failing or hanging. Check the service's log for the cause."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-broker-is-down"
      - eval_time: 2m
        alertname: SeambusEventsLost
        exp_alerts:
          - exp_labels: { severity: critical, topic: orders, group: loss }
            exp_annotations:
              summary: "The broker has lost or deleted events on orders"
              description: "Check the service's log for details. Recover the events with seambus verify --repair while they are still in the outbox."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#check-for-lost-events"
      - eval_time: 2m
        alertname: SeambusEventsOutOfOrder
        exp_alerts:
          - exp_labels: { severity: warning, topic: orders, group: disorder }
            exp_annotations:
              summary: "Events on orders may be out of order"
              description: "Check the service's log for the cause, and run seambus deadletter list --stale."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#stale-events"
  - interval: 1m
    input_series: # mail parks all that comes, billing also handles events, and audit has delayed one
      - series: seambus_bus_lag{topic="orders",group="mail"}
        values: 5x40
      - series: seambus_bus_events_total{topic="orders",group="mail",outcome="held"}
        values: 0+100x40
      - series: seambus_bus_events_total{topic="orders",group="billing",outcome="delayed"}
        values: 0+100x40
      - series: seambus_bus_events_total{topic="orders",group="billing",outcome="handled"}
        values: 0+10x40
      - series: seambus_bus_events_total{topic="orders",group="audit",outcome="delayed"}
        values: 0x10 1x30
    alert_rule_test:
      - eval_time: 25m
        alertname: SeambusGroupOnlyParks
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail is moving events on orders to the inbox without handling any"
              description: "The events are waiting for a retry, or are blocked by a dead letter, a backfill or a repair. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
      - eval_time: 25m
        alertname: SeambusGroupStandsStill
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders, group: mail}
            exp_annotations:
              summary: "Group mail is making no progress on orders, with a lag of 5 events"
              description: "Its handlers are failing or hanging, it is paused, or the broker is not delivering to it. Check /readyz and the logs of its processes."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
  - interval: 1m
    input_series:
      - series: seambus_status_problem{service_name="shop",outbox="default",problem="overdue"}
        values: 1x5
    alert_rule_test:
      - eval_time: 3m
        alertname: SeambusScheduleOverdue
        exp_alerts:
          - exp_labels: {severity: critical, service_name: shop, outbox: default}
            exp_annotations:
              summary: "A schedule of shop is overdue"
              description: "The schedule's service is not running, or it cannot record the event. Run seambus status to find the schedule."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-schedule-is-overdue"
  - interval: 1m
    input_series: # at minute 6 a release makes mail fail and audit give up; stock has old dead letters
      - series: seambus_group_failing_events{service_name="shop",topic="orders",group="mail",problem="failing",level="critical",error="no template"}
        values: _x6 78 stale
      - series: seambus_group_failing_since_seconds{service_name="shop",topic="orders",group="mail",problem="failing"}
        values: _x6 350 stale
      - series: seambus_group_failing_events{service_name="shop",topic="orders",group="audit",problem="dead",level="critical",error="no account"}
        values: _x6 5x10
      - series: seambus_group_failing_since_seconds{service_name="shop",topic="orders",group="audit",problem="dead"}
        values: _x6 355x10
      - series: seambus_group_failing_events{service_name="shop",topic="orders",group="stock",problem="dead",level="critical",error="no item"}
        values: 9x16
    alert_rule_test:
      - eval_time: 6m
        alertname: SeambusGroupFailing
        exp_alerts:
          - exp_labels: {severity: critical, level: critical, service_name: shop, topic: orders, group: mail, error: no template}
            exp_annotations:
              summary: "Group mail is failing to handle 78 events on orders: no template"
              description: "Since 1970-01-01 00:05:50 +0000 UTC. Run seambus status to see the errors."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#a-group-is-failing"
      - eval_time: 7m
        alertname: SeambusGroupFailing
      - eval_time: 6m
        alertname: SeambusGroupGivesUp
        exp_alerts:
          - exp_labels: {severity: critical, service_name: shop, topic: orders, group: audit, error: no account}
            exp_annotations:
              summary: "Group audit has dead-lettered 5 events on orders: no account"
              description: "Since 1970-01-01 00:05:55 +0000 UTC. Run seambus deadletter list."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#a-group-is-failing"
      - eval_time: 12m
        alertname: SeambusGroupGivesUp
  - interval: 1m
    input_series: # a call of mail hangs from minute 2; only its process tells of the watcher of shop
      - series: seambus_status_problem{service_name="shop",topic="orders",group="mail",problem="hung"}
        values: _ _ 1x3
      - series: seambus_bus_overdue_calls{topic="prices",group="shop-watch",instance="a"}
        values: 0 0 1x3
      - series: seambus_bus_overdue_calls{topic="prices",group="shop-watch",instance="b"}
        values: 0x5
    alert_rule_test:
      - eval_time: 1m
        alertname: SeambusCallHangs
        exp_alerts: []
      - eval_time: 2m
        alertname: SeambusCallHangs
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders, group: mail}
            exp_annotations:
              summary: "A handler or watcher of group mail is hanging on orders"
              description: "Run seambus status to find the process and the event."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-handler-hangs"
          - exp_labels: {severity: warning, topic: prices, group: shop-watch}
            exp_annotations:
              summary: "A handler or watcher of group shop-watch is hanging on prices"
              description: "Run seambus status to find the process and the event."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-handler-hangs"
  - interval: 1m
    input_series: # scaled to zero: only idle and starting are fine
      - series: seambus_status_problem{service_name="export",topic="orders",group="idle",scales_to_zero="true",problem="stopped"}
        values: 1x5
      - series: seambus_group_lag{service_name="export",topic="orders",group="idle",scales_to_zero="true"}
        values: 0x5
      - series: seambus_status_problem{service_name="export",topic="orders",group="starting",scales_to_zero="true",problem="stopped"}
        values: 1x5
      - series: seambus_group_lag{service_name="export",topic="orders",group="starting",scales_to_zero="true"}
        values: 0 0 0 1
      - series: seambus_status_problem{service_name="export",topic="orders",group="needed",scales_to_zero="true",problem="stopped"}
        values: 1x5
      - series: seambus_group_lag{service_name="export",topic="orders",group="needed",scales_to_zero="true"}
        values: 0 0 1 1
      - series: seambus_status_problem{service_name="export",topic="orders",group="unknown",scales_to_zero="true",problem="stopped"}
        values: 1x5
      - series: seambus_status_problem{service_name="export",topic="orders",group="hanging",scales_to_zero="true",problem="stalled"}
        values: 1x5
      - series: seambus_group_lag{service_name="export",topic="orders",group="hanging",scales_to_zero="true"}
        values: 0x5
      - series: seambus_status_problem{service_name="export",topic="orders",group="unlabelled",problem="stopped"}
        values: 1x5
      - series: seambus_group_lag{service_name="export",topic="orders",group="unlabelled"}
        values: 0x5
    alert_rule_test:
      - eval_time: 3m
        alertname: SeambusGroupStopped
        exp_alerts:
          - exp_labels: {severity: critical, service_name: export, topic: orders, group: needed}
            exp_annotations:
              summary: "Group needed has stopped consuming orders"
              description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
          - exp_labels: {severity: critical, service_name: export, topic: orders, group: unknown}
            exp_annotations:
              summary: "Group unknown has stopped consuming orders"
              description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
          - exp_labels: {severity: critical, service_name: export, topic: orders, group: hanging}
            exp_annotations:
              summary: "Group hanging has stopped consuming orders"
              description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
          - exp_labels: {severity: critical, service_name: export, topic: orders, group: unlabelled}
            exp_annotations:
              summary: "Group unlabelled has stopped consuming orders"
              description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
              runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
