# Prometheus alert rules for Seambus. Each rule links to its runbook in runbook_url. `make alerts-check` validates them with promtool.
groups:
  - name: seambus-failures
    interval: 5s # with a scrape_interval of 5s, a bad release fires within 30 seconds
    rules:
      - alert: SeambusGroupFailing
        # No "for" is needed: the series appears only after events have been failing for 5 seconds.
        expr: max by (service_name, topic, group, level, error) (seambus_group_failing_events{problem="failing"})
        labels:
          severity: "{{ $labels.level }}"
        annotations:
          summary: "Group {{ $labels.group }} is failing to handle {{ $value }} events on {{ $labels.topic }}{{ with $labels.error }}: {{ . }}{{ end }}"
          description: "Since {{ with printf `seambus_group_failing_since_seconds{problem=\"failing\",topic=%q,group=%q}` $labels.topic $labels.group | query }}{{ . | first | value | humanizeTimestamp }}{{ end }}. Run seambus status to see the errors."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#a-group-is-failing"
      - alert: SeambusGroupGivesUp
        # Permanent errors are not retried, so this fires on three new dead letters within five minutes.
        expr: |
          max by (service_name, topic, group, error) (seambus_group_failing_events{problem="dead"}) >= 3
          unless on (service_name, topic, group) (
            max by (service_name, topic, group) (seambus_group_failing_events{problem="dead"})
            - max by (service_name, topic, group) (seambus_group_failing_events{problem="dead"} offset 5m) < 3
          )
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} has dead-lettered {{ $value }} events on {{ $labels.topic }}{{ with $labels.error }}: {{ . }}{{ end }}"
          description: "Since {{ with printf `seambus_group_failing_since_seconds{problem=\"dead\",topic=%q,group=%q}` $labels.topic $labels.group | query }}{{ . | first | value | humanizeTimestamp }}{{ end }}. Run seambus deadletter list."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#a-group-is-failing"
  - name: seambus
    rules:
      - alert: SeambusGroupStopped
        # A service with the scales_to_zero label may be stopped as long as no events are waiting.
        expr: |
          max by (service_name, topic, group) (
            seambus_status_problem{problem=~"stopped|stalled"}
            unless (seambus_status_problem{problem="stopped",scales_to_zero="true"} and ignoring (problem, outbox) seambus_group_lag == 0)
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} has stopped consuming {{ $labels.topic }}"
          description: "The group has no running process, its handlers or a watcher are hanging, or it is making no progress. Run seambus status."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
      - alert: SeambusCallHangs
        expr: max by (topic, group) (seambus_status_problem{problem="hung"} or seambus_bus_overdue_calls > 0)
        labels:
          severity: warning
        annotations:
          summary: "A handler or watcher of group {{ $labels.group }} is hanging on {{ $labels.topic }}"
          description: "Run seambus status to find the process and the event."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-handler-hangs"
      - alert: SeambusGroupLate
        expr: max by (service_name, topic, group) (seambus_status_problem{problem=~"behind|retrying|backlog",group!=""})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has high consumer lag on {{ $labels.topic }}"
          description: "The group cannot keep up, or events are waiting in the inbox. Run seambus status and seambus waiting list."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#high-consumer-lag"
      - alert: SeambusUnreachable
        expr: max by (service_name) (seambus_status_problem{problem="unreachable"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The broker or a database of {{ $labels.service_name }} cannot be read"
          description: "Until this is fixed, alerts cannot detect whether its groups are running. Run seambus status to see the error."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - alert: SeambusStatusUnknown
        expr: max(seambus_status_problem{problem="unknown"}) or absent(seambus_status_level)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The status of some consumer groups is unknown"
          description: "Make sure that seambus metrics is running with the --config of every service. Run seambus status to see what is unknown."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - alert: SeambusOutboxStalled
        expr: seambus_outbox_oldest_unpublished_seconds > 60 unless on (service_name, outbox) seambus_status_problem{problem="backlog"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Outbox {{ $labels.outbox }}: the oldest unpublished event has been waiting for {{ $value | humanizeDuration }}"
          description: "The relay is down or cannot reach the broker, or a failed row is blocking its key. Run seambus outbox status."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-is-not-draining"
      - alert: SeambusScheduleOverdue
        expr: max by (service_name, outbox) (seambus_status_problem{problem="overdue"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "A schedule of {{ $labels.service_name }} is overdue"
          description: "The schedule's service is not running, or it cannot record the event. Run seambus status to find the schedule."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-schedule-is-overdue"
      - alert: SeambusOutboxUnseen
        expr: absent(seambus_outbox_reader_up)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The outboxes are not being monitored"
          description: "seambus metrics is not running, or Prometheus is not scraping it. Until this is fixed, alerts cannot detect unpublished events."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - alert: SeambusOutboxFailed
        expr: seambus_outbox_failed > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Outbox {{ $labels.outbox }}: {{ $value }} events cannot be published"
          description: "Run seambus outbox list --state failed, then retry or discard them."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#events-that-cannot-be-published"
      - alert: SeambusOutboxLate
        expr: max by (service_name, outbox) (seambus_status_problem{problem="backlog",outbox!=""})
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Outbox {{ $labels.outbox }}: a key has had a backlog for an hour"
          description: "Nothing has failed, and other keys are still being published. This key receives events faster than they can be published one at a time."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-is-not-draining"
      - alert: SeambusOutboxKeysHeld
        expr: seambus_outbox_held > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Outbox {{ $labels.outbox }}: {{ $value }} events are waiting for a retry or blocked by an earlier event"
          description: "The first event of a key cannot be published. Run seambus outbox list --state held to see the error."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-is-not-draining"
      - alert: SeambusOutboxReaderDown
        expr: seambus_outbox_reader_up == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Outbox {{ $labels.outbox }} cannot be read"
          description: "The database is not responding, or its schema does not match this release. Until this is fixed, alerts cannot detect unpublished events. Check the log of seambus metrics."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - alert: SeambusInboxReaderDown
        expr: seambus_inbox_reader_up == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The inbox cannot be read"
          description: "The database is not responding, or its schema does not match this release. Until this is fixed, alerts cannot detect dead letters. Check the log of seambus metrics."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - alert: SeambusLogReaderDown
        expr: seambus_log_reader_up == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The tables of the sql transport cannot be read"
          description: "The database is not responding, or the tables are missing. Check the log of seambus metrics."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#the-status-is-unknown"
      - alert: SeambusLogGroupAbandoned
        expr: seambus_log_group_idle_seconds > 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} on {{ $labels.topic }} has had no members for {{ $value | humanizeDuration }}"
          description: "The sql transport retains the topic's events for this group, so its table keeps growing. Restart the group, or remove it with seambus log remove."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/groups.md#retire-a-group"
      - alert: SeambusDeadLetters
        expr: sum by (group) (seambus_inbox_dead_letters) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has {{ $value }} dead letters"
          description: "{{ with printf `max(seambus_inbox_held_events{group=%q})` $labels.group | query }}{{ . | first | value }} later events are blocked by dead letters or retries. {{ end }}Run seambus deadletter list, then redrive or discard them."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusContractBreaks
        expr: seambus_inbox_contract_breaks > 0
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }}: {{ $value }} events violate their contract"
          description: "A producer is sending events that the contract does not allow, or the consumer's contract is outdated. Run seambus deadletter list --class contract."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusDeadLetterTopic
        expr: sum by (topic, group, class) (increase(seambus_bus_dead_letters_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is dead-lettering events on {{ $labels.topic }}: {{ $labels.class }}"
          description: "Run seambus deadletter list. If the group has no inbox, the events are on its dead-letter topic, and this is the only alert."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusGroupStandsStill
        # Ignored events are not counted, but they reduce the lag. Parking an event for a retry reduces it too.
        expr: |
          max by (topic, group) (seambus_bus_lag) > 0
          unless sum by (topic, group) (increase(seambus_bus_events_total{outcome!~"retried|released|delayed|held"}[15m])) > 0
          unless (
            max by (topic, group) (resets(seambus_bus_lag[15m])) > 0
            unless sum by (topic, group) (increase(seambus_bus_events_total{outcome=~"retried|delayed|held"}[15m])) > 0
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is making no progress on {{ $labels.topic }}, with a lag of {{ $value }} events"
          description: "Its handlers are failing or hanging, it is paused, or the broker is not delivering to it. Check /readyz and the logs of its processes."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
      - alert: SeambusGroupOnlyParks
        # Parked events leave the broker, so the lag may be 0.
        expr: |
          sum by (topic, group) (increase(seambus_bus_events_total{outcome=~"delayed|held"}[15m])) > 0
          unless sum by (topic, group) (increase(seambus_bus_events_total{outcome!~"retried|released|delayed|held"}[15m])) > 0
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is moving events on {{ $labels.topic }} to the inbox without handling any"
          description: "The events are waiting for a retry, or are blocked by a dead letter, a backfill or a repair. Run seambus status."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-consumer-has-stopped"
      - alert: SeambusTransportStalled
        expr: max by (topic, group) (seambus_bus_incident{kind="stall"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The transport is stalled on {{ $labels.topic }}"
          description: "Calls to the broker are failing or hanging. Check the service's log for the cause."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-broker-is-down"
      - alert: SeambusEventsLost
        expr: max by (topic, group) (seambus_bus_incident{kind="loss"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "The broker has lost or deleted events on {{ $labels.topic }}"
          description: "Check the service's log for details. Recover the events with seambus verify --repair while they are still in the outbox."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#check-for-lost-events"
      - alert: SeambusEventsOutOfOrder
        expr: max by (topic, group) (seambus_bus_incident{kind="disorder"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "Events on {{ $labels.topic }} may be out of order"
          description: "Check the service's log for the cause, and run seambus deadletter list --stale."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#stale-events"
      - alert: SeambusHandlerOutage
        expr: max by (topic, group) (seambus_bus_outage) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The circuit breaker of group {{ $labels.group }} is open on {{ $labels.topic }}"
          description: "All handler calls are failing. Events wait until the cause is fixed, but are dead-lettered after outage_wait. Check the service's log for the error."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-dependency-is-down"
      - alert: SeambusSubscriptionPaused
        expr: max by (topic, group) (seambus_bus_paused or seambus_status_problem{problem="paused"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has been paused on {{ $labels.topic }} for an hour"
          description: "Its events are waiting on the broker, which deletes them when its retention expires. Run seambus inbox pauses, then seambus inbox resume."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#pause-a-subscription"
      - alert: SeambusInboxKeysHeld
        expr: seambus_inbox_held_keys > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }}: {{ $value }} keys are blocked by a dead letter, a long delay or a backfill"
          description: "Run seambus deadletter list --all, then redrive or discard the dead letter."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusEventsMissing
        expr: max by (topic, group) (seambus_verify_missing_events) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} is missing {{ $value }} events on {{ $labels.topic }}"
          description: "Run seambus verify, and repair before the outbox deletes the events."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#check-for-lost-events"
      - alert: SeambusProducerLostEvents
        expr: max by (topic, group) (seambus_verify_orphan_events) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} has handled {{ $value }} events on {{ $labels.topic }} that their producer has lost"
          description: "Run seambus verify to list their keys."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#a-producers-database-was-restored"
      - alert: SeambusNotVerified
        expr: seambus_verify_unknown == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Could not verify that all events have arrived"
          description: "Run seambus verify to see what could not be checked."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#check-for-lost-events"
      - alert: SeambusParkedTooLong
        expr: seambus_inbox_oldest_parked_seconds > 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }}: an event has been waiting in the inbox for {{ $value | humanizeDuration }}"
          description: "Run seambus deadletter list, then redrive or discard the dead letter."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusStaleEvents
        expr: max by (group) (seambus_inbox_stale_events) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }}: {{ $value }} stale events arrived after a higher version and were not handled"
          description: "Run seambus deadletter list --stale, then redrive or discard them."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#stale-events"
