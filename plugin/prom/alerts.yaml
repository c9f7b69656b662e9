# Alerts on the metrics of plugin/prom, see docs/start/production-checklist.md. Severity "page" needs
# attention now, "ticket" during working hours.
groups:
  - name: groupkit-members
    rules:
      # A blocked partition can make its member unready too, and has an alert of its own.
      - alert: MemberNotReady
        expr: groupkit_ready == 0 unless ignoring (topic, partition, cause) groupkit_handler_blocked_seconds{cause!="transaction"} > 240
        for: 5m
        labels:
          severity: page
        annotations:
          summary: A member of group {{ $labels.group }} is not ready. Its log, Health().Err or the error from Run gives the cause.

      # By default, brokers let a producer's transaction last for 15 minutes.
      - alert: MemberPartitionBlocked
        expr: groupkit_handler_blocked_seconds{cause!="transaction"} > 300 or groupkit_handler_blocked_seconds > 900
        labels:
          severity: page
        annotations:
          summary: Group {{ $labels.group }} makes no progress on {{ $labels.topic }}-{{ $labels.partition }} ({{ $labels.cause }}).

      # Records that wait in a retry topic count as its lag.
      - alert: MemberLagHigh
        expr: sum by (group, topic) (groupkit_handler_lag) > 10000
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: Group {{ $labels.group }} is more than 10,000 records behind on {{ $labels.topic }}.

      - alert: MemberRecordsNotHandled
        expr: increase(groupkit_events_total{kind=~"dead-lettered|skipped|partition-stopped|produce-failed"}[10m]) > 0
        labels:
          severity: ticket
        annotations:
          summary: Group {{ $labels.group }} did not handle some records ({{ $labels.kind }}).

      # The leader retries at least every 5 minutes, so the counter keeps rising while the failure lasts.
      # Summed, because the leader can change.
      - alert: MemberAssignorFailing
        expr: sum by (group) (increase(groupkit_fallbacks_total[7m])) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The assignor, OnPlan or Weights of group {{ $labels.group }} keeps failing, so partitions may be unbalanced or unassigned. The leader's log or Health().Err gives the cause.

      # If ReplanOnLoad.Every exceeds the range, raise both the range and "for".
      - alert: MemberLoadUnknown
        expr: sum by (group) (increase(groupkit_events_total{kind="load-unknown"}[7m])) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The leader of group {{ $labels.group }} cannot determine the load, so it does not balance by load. Its log gives the cause.

      # Based on events, so that it also covers Hooks and elections.
      - alert: MemberLeadFailing
        expr: sum by (group) (increase(groupkit_events_total{kind="lead-failed"}[5m])) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The Lead function of group {{ $labels.group }} keeps failing. The leader's log or Health().Err gives the cause.

      # No metric tells an election from a consumer group, so record groupkit:election for each of yours; see
      # docs/library/leader-election.md. This also fires if no candidate is running.
      - alert: ElectionHasNoLeader
        expr: groupkit:election unless on (group) groupkit_leader == 1
        for: 5m
        labels:
          severity: page
        annotations:
          summary: Election {{ $labels.group }} has no leader. Check that its candidates are running; their logs give the cause.

      # Any other lasting failure. Averaged, because the gauge is 0 while a record is being retried.
      # It waits longer than the specific alerts, so that one failure opens one ticket.
      - alert: MemberDegraded
        expr: >-
          avg_over_time(groupkit_degraded[5m]) > 0.5
          unless on (group) ALERTS{alertstate="firing", alertname=~"MemberAssignorFailing|MemberLoadUnknown|MemberLeadFailing"}
        for: 12m
        labels:
          severity: ticket
        annotations:
          summary: A member of group {{ $labels.group }} is ready, but a callback or background task keeps failing. Its log or Health().Err gives the cause.
