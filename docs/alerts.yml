# Prometheus alert rules for Seambus; runbook_url says what to do about each. `make alerts-check` has promtool read them.
groups:
  - name: seambus-failures
    interval: 5s # with a scrape_interval of 5s, a bad release fires within 30 seconds
    rules:
      - alert: SeambusGroupFailing
        # It needs no "for": the series exists only after events have failed for 5 seconds.
        expr: max by (service_name, topic, group, level, error) (seambus_group_failing_events{problem="failing"})
        labels:
          severity: "{{ $labels.level }}"
        annotations:
          summary: "Group {{ $labels.group }} fails on {{ $value }} events of {{ $labels.topic }}{{ with $labels.error }}: {{ . }}{{ end }}"
          description: "Since {{ with printf `seambus_group_failing_since_seconds{problem=\"failing\",topic=%q,group=%q}` $labels.topic $labels.group | query }}{{ . | first | value | humanizeTimestamp }}{{ end }}. seambus status lists the causes."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#a-group-fails"
      - alert: SeambusGroupGivesUp
        # Permanent errors get no retry. This fires for three new dead letters in five minutes.
        expr: |
          max by (service_name, topic, group, error) (seambus_group_failing_events{problem="dead"}) >= 3
          unless on (service_name, topic, group) (
            max by (service_name, topic, group) (seambus_group_failing_events{problem="dead"})
            - max by (service_name, topic, group) (seambus_group_failing_events{problem="dead"} offset 5m) < 3
          )
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} has given up {{ $value }} events of {{ $labels.topic }}{{ with $labels.error }}: {{ . }}{{ end }}"
          description: "Since {{ with printf `seambus_group_failing_since_seconds{problem=\"dead\",topic=%q,group=%q}` $labels.topic $labels.group | query }}{{ . | first | value | humanizeTimestamp }}{{ end }}. See seambus deadletter list."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#a-group-fails"
  - name: seambus
    rules:
      - alert: SeambusGroupStopped
        # A service to which you give the label scales_to_zero may have no process while no event waits.
        expr: |
          max by (service_name, topic, group) (
            seambus_status_problem{problem=~"stopped|stalled"}
            unless (seambus_status_problem{problem="stopped",scales_to_zero="true"} and ignoring (problem, outbox) seambus_group_lag == 0)
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} does not handle {{ $labels.topic }}"
          description: "No process of the group runs, its handlers or a watcher hang, or its events wait without progress. See seambus status."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-group-handles-nothing"
      - alert: SeambusCallHangs
        expr: max by (topic, group) (seambus_status_problem{problem="hung"} or seambus_bus_overdue_calls > 0)
        labels:
          severity: warning
        annotations:
          summary: "A handler or watcher of group {{ $labels.group }} does not return on {{ $labels.topic }}"
          description: "seambus status names its process and its event."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-call-hangs"
      - alert: SeambusGroupLate
        expr: max by (service_name, topic, group) (seambus_status_problem{problem=~"behind|retrying|backlog",group!=""})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} is late with {{ $labels.topic }}"
          description: "It is too slow, or events wait in the inbox. See seambus status and seambus waiting list."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-group-is-late"
      - alert: SeambusUnreachable
        expr: max by (service_name) (seambus_status_problem{problem="unreachable"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The broker or a database of {{ $labels.service_name }} cannot be read"
          description: "Meanwhile no alert says whether its groups run. seambus status has the error."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#something-cannot-be-seen"
      - alert: SeambusStatusUnknown
        expr: max(seambus_status_problem{problem="unknown"}) or absent(seambus_status_level)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "It is unknown whether all groups work"
          description: "Run seambus metrics with the --config of each service. seambus status says what is unknown."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#something-cannot-be-seen"
      - alert: SeambusOutboxStalled
        expr: seambus_outbox_oldest_unpublished_seconds > 60 unless on (service_name, outbox) seambus_status_problem{problem="backlog"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Outbox {{ $labels.outbox }}: the oldest event has waited for {{ $value | humanizeDuration }}"
          description: "The relay is down or cannot reach the broker, or a key waits behind a failed row. See seambus outbox status."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-does-not-empty"
      - alert: SeambusScheduleOverdue
        expr: max by (service_name, outbox) (seambus_status_problem{problem="overdue"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "A schedule of {{ $labels.service_name }} has not recorded its event"
          description: "No process with the schedule runs, or it cannot record. seambus status names the schedule."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-schedule-is-overdue"
      - alert: SeambusOutboxUnseen
        expr: absent(seambus_outbox_reader_up)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Nothing watches the outboxes"
          description: "seambus metrics does not run, or Prometheus does not scrape it. Meanwhile no alert says whether events are published."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#something-cannot-be-seen"
      - alert: SeambusOutboxFailed
        expr: seambus_outbox_failed > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Outbox {{ $labels.outbox }}: {{ $value }} events cannot be published"
          description: "Retry or discard them: seambus outbox list --state failed."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#events-that-cannot-be-published"
      - alert: SeambusOutboxLate
        expr: max by (service_name, outbox) (seambus_status_problem{problem="backlog",outbox!=""})
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Outbox {{ $labels.outbox }}: a key has had a backlog for an hour"
          description: "Nothing has failed, and other keys go on. The key gets more events than the broker takes one after the other."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-does-not-empty"
      - alert: SeambusOutboxKeysHeld
        expr: seambus_outbox_held > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Outbox {{ $labels.outbox }}: {{ $value }} events wait behind an earlier one of their key"
          description: "The first event of the key fails. Its error is in seambus outbox list --state held."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-outbox-does-not-empty"
      - alert: SeambusOutboxReaderDown
        expr: seambus_outbox_reader_up == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Outbox {{ $labels.outbox }} cannot be read"
          description: "The database does not answer, or its tables do not fit this release. Meanwhile no alert says whether events are published. See the log of seambus metrics."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#something-cannot-be-seen"
      - alert: SeambusInboxReaderDown
        expr: seambus_inbox_reader_up == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The inbox cannot be read"
          description: "The database does not answer, or its tables do not fit this release. Meanwhile no alert fires for dead letters. See the log of seambus metrics."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#something-cannot-be-seen"
      - alert: SeambusLogReaderDown
        expr: seambus_log_reader_up == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The tables of the transport sql cannot be read"
          description: "The database does not answer, or the tables are missing. See the log of seambus metrics."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/on-call.md#something-cannot-be-seen"
      - alert: SeambusLogGroupAbandoned
        expr: seambus_log_group_idle_seconds > 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.topic }} has had no member for {{ $value | humanizeDuration }}"
          description: "The table keeps the topic's events for this group and grows. Run the group again, or remove it: seambus log remove."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/groups.md#retire-a-group"
      - alert: SeambusDeadLetters
        expr: sum by (group) (seambus_inbox_dead_letters) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }}: {{ $value }} events could not be handled"
          description: "{{ with printf `max(seambus_inbox_held_events{group=%q})` $labels.group | query }}{{ . | first | value }} later events wait behind dead letters or retries. {{ end }}See seambus deadletter list, then redrive or discard them."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusContractBreaks
        expr: seambus_inbox_contract_breaks > 0
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }}: {{ $value }} events break their contract"
          description: "A producer sends what the contract does not allow, or the consumer has an old contract. See seambus deadletter list --class contract."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusDeadLetterTopic
        expr: sum by (topic, group, class) (increase(seambus_bus_dead_letters_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} gives up events of {{ $labels.topic }}: {{ $labels.class }}"
          description: "See seambus deadletter list. Without an inbox the events are on the dead-letter topic, and no other alert fires."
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
          summary: "Group {{ $labels.group }} handles no events of {{ $labels.topic }}, and {{ $value }} events wait"
          description: "Its handlers fail or do not return, it is paused, or the broker sends it nothing. See /readyz and the log of its processes."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-group-handles-nothing"
      - alert: SeambusGroupOnlyParks
        # Parked events leave the broker, so the lag may be 0.
        expr: |
          sum by (topic, group) (increase(seambus_bus_events_total{outcome=~"delayed|held"}[15m])) > 0
          unless sum by (topic, group) (increase(seambus_bus_events_total{outcome!~"retried|released|delayed|held"}[15m])) > 0
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} moves events of {{ $labels.topic }} to the inbox, and handles none"
          description: "They wait for retries, a dead letter, a backfill or a repair. See seambus status."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-group-handles-nothing"
      - alert: SeambusTransportStalled
        expr: max by (topic, group) (seambus_bus_incident{kind="stall"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Events of {{ $labels.topic }} do not flow"
          description: "Calls to the broker fail or hang. The log has the cause."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#the-broker-is-down"
      - alert: SeambusEventsLost
        expr: max by (topic, group) (seambus_bus_incident{kind="loss"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "The broker has lost or deleted events of {{ $labels.topic }}"
          description: "The log says which. Deliver them while the outbox has them: seambus verify --repair."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#did-everything-arrive"
      - alert: SeambusEventsOutOfOrder
        expr: max by (topic, group) (seambus_bus_incident{kind="disorder"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "Events of {{ $labels.topic }} may be out of order"
          description: "The log has the cause. See seambus deadletter list --stale."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#stale-events"
      - alert: SeambusHandlerOutage
        expr: max by (topic, group) (seambus_bus_outage) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "All handlers of group {{ $labels.group }} fail on {{ $labels.topic }}"
          description: "Its events wait, and continue when the cause is gone. After outage_wait they become dead letters. The log has the error."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#a-called-system-is-down"
      - alert: SeambusSubscriptionPaused
        expr: max by (topic, group) (seambus_bus_paused or seambus_status_problem{problem="paused"}) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }} has been paused on {{ $labels.topic }} for an hour"
          description: "Its events wait at the broker, which deletes them after its retention. See seambus inbox pauses, then resume: seambus inbox resume."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/stopped-consumer.md#pause-a-subscription"
      - alert: SeambusInboxKeysHeld
        expr: seambus_inbox_held_keys > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }}: {{ $value }} keys wait behind a dead letter, a long delay or a backfill"
          description: "See seambus deadletter list --all, then redrive or discard the dead letter."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusEventsMissing
        expr: max by (topic, group) (seambus_verify_missing_events) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} lacks {{ $value }} events of {{ $labels.topic }}"
          description: "Run seambus verify, and repair before the outbox deletes the events."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#did-everything-arrive"
      - alert: SeambusProducerLostEvents
        expr: max by (topic, group) (seambus_verify_orphan_events) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Group {{ $labels.group }} has handled {{ $value }} events of {{ $labels.topic }} that their producer has lost"
          description: "seambus verify lists their keys."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#a-producers-database-was-restored"
      - alert: SeambusNotVerified
        expr: seambus_verify_unknown == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "It is unknown whether all events have arrived"
          description: "seambus verify says what cannot be checked."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/restore.md#did-everything-arrive"
      - alert: SeambusParkedTooLong
        expr: seambus_inbox_oldest_parked_seconds > 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }}: an event has waited in the inbox for {{ $value | humanizeDuration }}"
          description: "See seambus deadletter list, then redrive or discard the dead letter."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#dead-letters"
      - alert: SeambusStaleEvents
        expr: max by (group) (seambus_inbox_stale_events) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.group }}: {{ $value }} events came after a later version of their key, and were not handled"
          description: "See seambus deadletter list --stale, then redrive or discard them."
          runbook_url: "https://github.com/seambus/seambus/blob/main/docs/operations/dead-letters.md#stale-events"
