# Alerts on the metrics of 'groupctl exporter'. docs/groupctl/runbook.md has a section for each.
# Severity "page" needs immediate attention, and "ticket" can wait for working hours.
groups:
  - name: groupkit
    rules:
      - alert: GroupDead
        expr: groupkit_group_members == 0 and delta(groupkit_group_lag[10m]) > 0
        for: 5m
        labels:
          severity: page
        annotations:
          summary: The group {{ $labels.group }} has no members, and its lag is growing.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupdead

      - alert: PartitionStuck
        expr: groupkit_partition_stalled_seconds > 300
        for: 2m
        labels:
          severity: page
        annotations:
          summary: The group {{ $labels.group }} is stalled on partition {{ $labels.topic }}-{{ $labels.partition }}.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#partitionstuck

      # Ignores rolling restarts, other expected causes, and groups without a verdict.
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

      # Ignores the verdict, because no deployment takes this long.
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
          summary: The group {{ $labels.group }} is {{ $value | humanizeDuration }} behind.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#grouplate

      # The oldest unconsumed record has used up 90% of the topic's retention time.
      - alert: RecordsLostSoon
        expr: 9 * groupkit_group_lost_in_seconds < groupkit_group_age_seconds
        for: 5m
        labels:
          severity: page
        annotations:
          summary: Retention is about to delete records that the group {{ $labels.group }} has not consumed.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#recordslostsoon

      # The other alerts depend on the last successful poll.
      - alert: GroupsNotSeen
        expr: >
          count by (job, instance) (time() - groupkit_group_look_timestamp_seconds > 600)
          or time() - groupkit_look_timestamp_seconds > 600
          or absent(groupkit_look_timestamp_seconds)
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: The exporter is down or cannot poll consumer groups, so their other alerts are unreliable.
          runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupsnotseen
