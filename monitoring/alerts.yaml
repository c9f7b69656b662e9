# Alerts on the metrics of 'groupctl exporter'. What each means and what to do is in
# docs/groupctl/runbook.md. Severity "page" is for what needs somebody now, "ticket" for working hours.
groups:
  - name: groupkit
    rules:
      - alert: GroupDead
        expr: groupkit_group_members == 0 and delta(groupkit_group_lag[10m]) > 0
        for: 5m
        labels:
          severity: page
        annotations:
          summary: The group {{ $labels.group }} has no members, and records wait for it.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupdead

      - alert: PartitionStuck
        expr: groupkit_partition_stalled_seconds > 300
        for: 2m
        labels:
          severity: page
        annotations:
          summary: The group {{ $labels.group }} makes no progress in {{ $labels.topic }}-{{ $labels.partition }}.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#partitionstuck

      # Not if members were restarted one after the other, and not without a verdict.
      - alert: GroupKeepsRebalancing
        expr: >
          increase(groupkit_group_rebalances_total[15m]) > 5
          and on (job, instance, group)
          groupkit_group_verdict{verdict!~"fine|empty|unknown|rolling-restart|subscription-changed|partitions-changed"}
        for: 5m
        labels:
          severity: page
        annotations:
          summary: The group {{ $labels.group }} keeps rebalancing.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupkeepsrebalancing

      # Whatever the verdict is, no deployment takes that long.
      - alert: GroupNeverSettles
        expr: increase(groupkit_group_rebalances_total[15m]) > 3
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: The group {{ $labels.group }} has been rebalancing for more than an hour.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupneversettles

      - alert: GroupLate
        expr: groupkit_group_age_seconds > 900 and groupkit_group_members > 0
        for: 5m
        labels:
          severity: page
        annotations:
          summary: The group {{ $labels.group }} is {{ $value | humanizeDuration }} late.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#grouplate

      # Nine tenths of the time for which the topic keeps records are over.
      - alert: RecordsLostSoon
        expr: 9 * groupkit_group_lost_in_seconds < groupkit_group_age_seconds
        for: 5m
        labels:
          severity: page
        annotations:
          summary: Kafka is about to delete records that the group {{ $labels.group }} has not handled.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#recordslostsoon

      # The other alerts rest on what was seen last.
      - alert: GroupsNotSeen
        expr: >
          count by (job, instance) (time() - groupkit_group_look_timestamp_seconds > 600)
          or time() - groupkit_look_timestamp_seconds > 600
          or absent(groupkit_look_timestamp_seconds)
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Groups cannot be looked at, so no other alert on them can be trusted.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupsnotseen
