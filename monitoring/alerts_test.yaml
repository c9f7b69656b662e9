# Each test has the series of one scenario, and the alerts that it must fire. Run them with:
# scripts/promtool.sh test rules monitoring/alerts_test.yaml
rule_files:
  - alerts.yaml
evaluation_interval: 1m
tests:
  - name: a rolling restart of twelve members, three times a minute the group rebalances
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_look_timestamp_seconds{group="orders"}
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 12x10 11 12 11 12 10 12 11 12 11 12 11 12 12x68
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x10 3+3x12 39x67
      - series: groupkit_group_lag{group="orders"}
        values: 5x10 100+100x12 5x67
      - series: groupkit_group_age_seconds{group="orders"}
        values: 1x10 10+10x12 1x67
      - series: groupkit_group_lost_in_seconds{group="orders"}
        values: 1799x10 1790-10x12 1799x67
      - series: groupkit_group_verdict{group="orders",verdict="fine"}
        values: 1x14 _x17 1x58
      - series: groupkit_group_verdict{group="orders",verdict="rolling-restart"}
        values: _x15 1x16
    promql_expr_test: &nothing
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: []

  - name: the same, with the log hidden
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 12x10 11 12 11 12 10 12 11 12 11 12 11 12 12x68
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x10 3+3x12 39x67
      - series: groupkit_group_lag{group="orders"}
        values: 5x10 100+100x12 5x67
      - series: groupkit_group_verdict{group="orders",verdict="unknown"}
        values: 1x90
    promql_expr_test: *nothing

  - name: AutoBalance moves partitions three times in two minutes, and then every ten minutes
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x4 4 6x9 8x9 10x9 12x9 14x9 16x9 18x9 20x9 22x4
      - series: groupkit_group_verdict{group="orders",verdict="fine"}
        values: 1x90
    promql_expr_test: *nothing

  - name: all members are replaced at once, and the group is empty for four minutes
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x10 0x4 3x74
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x10 1x4 4x74
      - series: groupkit_group_lag{group="orders"}
        values: 5x10 1000+1000x4 5x74
      - series: groupkit_group_age_seconds{group="orders"}
        values: 1x10 60+60x4 1x74
    promql_expr_test: *nothing

  - name: an empty group with old records, whose topics get no more
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 0x90
      - series: groupkit_group_lag{group="orders"}
        values: 700x90
      - series: groupkit_group_age_seconds{group="orders"}
        values: 90000+60x90
      - series: groupkit_group_progress_total{group="orders"}
        values: 0x90
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupDead"}', value: 1}]

  - name: an empty group that has caught up, except for a transaction marker
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 0x90
      - series: groupkit_group_lag{group="orders"}
        values: 1x90
      - series: groupkit_group_age_seconds{group="orders"}
        values: 0x90
    promql_expr_test: *nothing

  - name: a consumer assigns partitions itself, and commits every five minutes under rising traffic
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 0x90
      - series: groupkit_group_lag{group="orders"}
        values: 100+10x90
      - series: groupkit_group_age_seconds{group="orders"}
        values: 150x90
      - series: groupkit_group_progress_total{group="orders"}
        values: 0x4 1x4 2x4 3x4 4x4 5x4 6x4 7x4 8x4 9x4 10x4 11x4 12x4 13x4 14x4 15x4 16x4 17x4 18x4
    promql_expr_test: *nothing

  - name: the only member is up for one minute in three, and commits nothing
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0
      - series: groupkit_group_lag{group="orders"}
        values: 0+60x90
      - series: groupkit_group_age_seconds{group="orders"}
        values: 0+60x90
      - series: groupkit_group_progress_total{group="orders"}
        values: 0x90
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupLate"}', value: 1}]

  - name: live resets rewind the group by two hours, and it catches up in twelve minutes
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x10 4+4x3 16x76
      - series: groupkit_group_age_seconds{group="orders"}
        values: 1x10 7200-600x11 1x68
      - series: groupkit_group_verdict{group="orders",verdict="live-reset"}
        values: _x12 1x16 stale
    promql_expr_test: *nothing

  - name: an open transaction blocks a partition
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_age_seconds{group="orders"}
        values: 0+60x90
      - series: groupkit_partition_stalled_seconds{group="orders",topic="orders",partition="2",transaction="payments-1"}
        values: _ 60+60x89
    alert_rule_test:
      - eval_time: 40m
        alertname: TransactionBlocksGroup
        exp_alerts:
          - exp_labels: {severity: page, group: orders, topic: orders, partition: "2", transaction: payments-1}
            exp_annotations:
              summary: An open transaction (payments-1) blocks the group orders on partition orders-2.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#transactionblocksgroup
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="TransactionBlocksGroup"}', value: 1}]

  - name: records are deleted unread
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_lost_records{group="orders"}
        values: 0x10 80x79
    alert_rule_test:
      - eval_time: 40m
        alertname: RecordsLost
        exp_alerts:
          - exp_labels: {severity: page, group: orders}
            exp_annotations:
              summary: Kafka deleted 80 records before the group orders consumed them.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#recordslost
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="RecordsLost"}', value: 1}]

  - name: Kafka Streams purges records between the reads of one poll
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_lost_records{group="orders"}
        values: 0x10 80 0x78
    promql_expr_test: *nothing

  - name: the group stops reading a topic
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_topic_unsubscribed_lag{group="orders",topic="refunds"}
        values: _x10 1+10x80
    alert_rule_test:
      - eval_time: 40m
        alertname: TopicUnsubscribed
        exp_alerts:
          - exp_labels: {severity: ticket, group: orders, topic: refunds}
            exp_annotations:
              summary: The group orders no longer subscribes to the topic refunds. If that is intended, and it is no retry topic, run groupctl group delete-offsets.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#topicunsubscribed
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="TopicUnsubscribed"}', value: 1}]

  - name: records arrive in new partitions that the members never notice
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_unowned_records{group="orders"}
        values: _x10 100+100x80
    alert_rule_test:
      - {eval_time: 24m, alertname: PartitionsUnowned, exp_alerts: []}
      - eval_time: 25m
        alertname: PartitionsUnowned
        exp_alerts:
          - exp_labels: {severity: ticket, group: orders}
            exp_annotations:
              summary: Records are waiting in partitions that no member of the group orders owns.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#partitionsunowned
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="PartitionsUnowned"}', value: 1}]

  - name: partitions are added twice, and the members notice them after ten minutes
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_unowned_records{group="orders"}
        values: _x10 100+100x10 stale 100+100x10 stale
    promql_expr_test: *nothing

  - name: the last member died, and records come
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 1x10 0x80
      - series: groupkit_group_lag{group="orders"}
        values: 5x10 5+100x80
    alert_rule_test:
      - eval_time: 25m
        alertname: GroupDead
        exp_alerts:
          - exp_labels: {severity: page, group: orders}
            exp_annotations:
              summary: The group orders has no members, and records are waiting for it.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupdead
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupDead"}', value: 1}]

  - name: a handler hangs in one partition
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_partition_stalled_seconds{group="orders",topic="orders",partition="2"}
        values: _x10 60+60x80
    alert_rule_test:
      - eval_time: 20m
        alertname: PartitionStuck
        exp_alerts:
          - exp_labels: {severity: page, group: orders, topic: orders, partition: "2"}
            exp_annotations:
              summary: The group orders is stalled on partition orders-2.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#partitionstuck
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="PartitionStuck"}', value: 1}]

  - name: a member crashes again and again
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x40
      - series: groupkit_group_members{group="orders"}
        values: 3x40
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x10 2+2x30
      - series: groupkit_group_verdict{group="orders",verdict="fine"}
        values: 1x12
      - series: groupkit_group_verdict{group="orders",verdict="leaves-repeatedly"}
        values: _x13 1x30
    alert_rule_test:
      - eval_time: 21m
        alertname: GroupKeepsRebalancing
        exp_alerts:
          - exp_labels: {severity: page, group: orders}
            exp_annotations:
              summary: The group orders keeps rebalancing.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupkeepsrebalancing
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[40m]))
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GroupKeepsRebalancing"}', value: 1}]

  - name: the same for two hours, with the log hidden
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x120
      - series: groupkit_group_members{group="orders"}
        values: 3x120
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x10 2+2x110
      - series: groupkit_group_verdict{group="orders",verdict="unknown"}
        values: 1x120
    promql_expr_test:
      - expr: count by (alertname, severity) (count_over_time(ALERTS{alertstate="firing"}[120m]))
        eval_time: 120m
        exp_samples: [{labels: '{alertname="GroupNeverSettles",severity="ticket"}', value: 1}]

  - name: the members do not keep up
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_age_seconds{group="orders"}
        values: 0+30x90
    alert_rule_test:
      - eval_time: 60m
        alertname: GroupLate
        exp_alerts:
          - exp_labels: {severity: page, group: orders}
            exp_annotations:
              summary: The group orders is 30m 0s behind.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#grouplate
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupLate"}', value: 1}]

  - name: the topic keeps records for ten hours, and the group is nine hours late
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_members{group="orders"}
        values: 0x90
      - series: groupkit_group_age_seconds{group="orders"}
        values: 30000+60x90
      - series: groupkit_group_lost_in_seconds{group="orders"}
        values: 6000-60x90
    alert_rule_test:
      - {eval_time: 30m, alertname: RecordsLostSoon, exp_alerts: []}
      - eval_time: 50m
        alertname: RecordsLostSoon
        exp_alerts:
          - exp_labels: {severity: page, group: orders}
            exp_annotations:
              summary: Retention is about to delete records that the group orders has not consumed.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#recordslostsoon
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupDead"}', value: 1}, {labels: '{alertname="RecordsLostSoon"}', value: 1}]

  - name: Kafka is down, and what was seen last stays
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x20 1200x70
      - series: groupkit_group_look_timestamp_seconds{group="orders"}
        values: 0+60x20 1200x70
      - series: groupkit_group_look_failed{group="orders",reason="BROKER_UNREACHABLE"}
        values: _x21 1x69
      - series: groupkit_group_members{group="orders"}
        values: 3x90
      - series: groupkit_group_lag{group="orders"}
        values: 5x90
      - series: groupkit_group_rebalances_total{group="orders"}
        values: 0x90
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupsNotSeen"}', value: 1}]

  - name: an ACL or the series limit hides part of the cluster
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="a"}
        values: 0+60x30
      - series: groupkit_look_problems{job="pods",instance="denied",part="age",reason="NOT_AUTHORIZED"}
        values: 1x30
      - series: groupkit_left_out{job="pods",instance="full",what="groups"}
        values: 3x30
      - series: groupkit_left_out{job="pods",instance="a",what="groups"}
        values: 0x30
      - series: groupkit_left_out{job="pods",instance="a",what="excluded"}
        values: 3x30
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="GroupsNotSeen",instance="denied"}', value: 1}
          - {labels: '{alertname="GroupsNotSeen",instance="full"}', value: 1}

  - name: a commit is past the log's end, and another partition has no commit
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="a"}
        values: 0+60x30
      - series: groupkit_group_look_failed{job="pods",instance="mirrored",group="orders",reason="COMMITTED_BEYOND_END"}
        values: 1x30
      - series: groupkit_group_unknown_partitions{job="pods",instance="a",group="orders",reason="uncommitted"}
        values: 1x30
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples: [{labels: '{alertname="GroupsNotSeen",instance="mirrored"}', value: 1}]

  - name: the exporter is gone
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x10
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[60m]))
        eval_time: 60m
        exp_samples: [{labels: '{alertname="GroupsNotSeen"}', value: 1}]

  - name: one of two exporters is down for an hour, the other is redeployed meanwhile, and another program is down too
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="production"}
        values: 0+60x20 stale _x59 4860+60x9
      - series: up{job="pods",instance="production"}
        values: 1x20 0x59 1x9
      - series: groupkit_look_timestamp_seconds{job="pods",instance="staging"}
        values: 0+60x40 stale
      - series: up{job="pods",instance="staging"}
        values: 1x40 stale
      - series: groupkit_look_timestamp_seconds{job="pods",instance="staging-2"}
        values: _x42 2520+60x48
      - series: up{job="pods",instance="staging-2"}
        values: _x42 1x48
      - series: up{job="pods",instance="other"}
        values: 0x90
    alert_rule_test:
      - {eval_time: 25m, alertname: GroupsNotSeen, exp_alerts: []}
      - eval_time: 26m
        alertname: GroupsNotSeen
        exp_alerts: &production
          - exp_labels: {severity: ticket, job: pods, instance: production}
            exp_annotations:
              summary: The exporter is down or cannot determine the lag or age of consumer groups, so their other alerts are unreliable.
              runbook_url: https://github.com/groupkit/groupkit/blob/main/docs/groupctl/runbook.md#groupsnotseen
      - {eval_time: 80m, alertname: GroupsNotSeen, exp_alerts: *production}
      - {eval_time: 82m, alertname: GroupsNotSeen, exp_alerts: []}
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupsNotSeen",instance="production"}', value: 1}]

  - name: the only exporter is down, and opens one ticket
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="only"}
        values: 0+60x20 stale
      - series: up{job="pods",instance="only"}
        values: 1x20 0x69
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GroupsNotSeen"}', value: 1}]

  - name: one of two exporters restarts for three minutes
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="staging"}
        values: 0+60x90
      - series: up{job="pods",instance="staging"}
        values: 1x90
      - series: groupkit_look_timestamp_seconds{job="pods",instance="production"}
        values: 0+60x20 stale _x2 1440+60x66
      - series: up{job="pods",instance="production"}
        values: 1x20 0x2 1x66
    promql_expr_test: *nothing

  - name: one of two exporters is redeployed, and its new pod is slow to start
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="staging"}
        values: 0+60x90
      - series: up{job="pods",instance="staging"}
        values: 1x90
      - series: groupkit_look_timestamp_seconds{job="pods",instance="old"}
        values: 0+60x20 stale
      - series: up{job="pods",instance="old"}
        values: 1x20 0 stale
      - series: groupkit_look_timestamp_seconds{job="pods",instance="new"}
        values: _x30 1800+60x60
      - series: up{job="pods",instance="new"}
        values: _x22 0x7 1x60
    promql_expr_test: *nothing

  - name: two exporters are scaled down to one
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="kept"}
        values: 0+60x90
      - series: up{job="pods",instance="kept"}
        values: 1x90
      - series: groupkit_look_timestamp_seconds{job="pods",instance="removed"}
        values: 0+60x20 stale
      - series: up{job="pods",instance="removed"}
        values: 1x20 0 stale
    promql_expr_test: *nothing

  - name: an evicted pod remains a target, and its replacement works
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="staging"}
        values: 0+60x90
      - series: up{job="pods",instance="staging"}
        values: 1x90
      - series: groupkit_look_timestamp_seconds{job="pods",instance="evicted"}
        values: 0+60x20 stale
      - series: up{job="pods",instance="evicted"}
        values: 1x20 0x69
      - series: groupkit_look_timestamp_seconds{job="pods",instance="new"}
        values: _x23 1380+60x67
      - series: up{job="pods",instance="new"}
        values: _x23 1x67
    promql_expr_test: *nothing

  - name: the same, but the replacement starts before the evicted pod stops
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds{job="pods",instance="staging"}
        values: 0+60x90
      - series: up{job="pods",instance="staging"}
        values: 1x90
      - series: groupkit_look_timestamp_seconds{job="pods",instance="evicted"}
        values: 0+60x20 stale
      - series: up{job="pods",instance="evicted"}
        values: 1x20 0x69
      - series: groupkit_look_timestamp_seconds{job="pods",instance="new"}
        values: _x18 1080+60x72
      - series: up{job="pods",instance="new"}
        values: _x18 1x72
    promql_expr_test: *nothing

  - name: the exporter's clock is an hour behind
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: -3600+60x90
      - series: groupkit_group_look_timestamp_seconds{group="orders"}
        values: -3600+60x90
    promql_expr_test: *nothing

  - name: the exporter's clock is hours ahead, and one group cannot be polled
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 9000+60x90
      - series: groupkit_group_look_timestamp_seconds{group="orders"}
        values: 9000+60x20 10200x70
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[40m]))
        eval_time: 40m
        exp_samples: [{labels: '{alertname="GroupsNotSeen"}', value: 1}]

  - name: overload and warm-ups fire only if they last
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x90
      - series: groupkit_group_max_member_utilization{group="overloaded"}
        values: 2x90
      - series: groupkit_group_lag{group="overloaded"}
        values: 0+100x90
      - series: groupkit_group_max_member_utilization{group="burst"}
        values: 0.5x10 2x10 0.5x68
      - series: groupkit_group_lag{group="burst"}
        values: 0x10 0+100x10 0x68
      - series: groupkit_group_max_member_utilization{group="keeps-up"}
        values: 1.1x90
      - series: groupkit_group_lag{group="keeps-up"}
        values: 5x90
      - series: groupkit_group_failing_warm_ups{group="failing"}
        values: 0x5 1x10
      - series: groupkit_group_warm_up_seconds{group="overdue"}
        values: 0+60x60
      - series: groupkit_group_failing_warm_ups{group="deploy"}
        values: 0x10
      - series: groupkit_group_warm_up_seconds{group="deploy"}
        values: 0+60x10
    promql_expr_test:
      - expr: count by (alertname, group) (count_over_time(ALERTS{alertstate="firing"}[90m]))
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="MemberOverloaded",group="overloaded"}', value: 1}
          - {labels: '{alertname="WarmUpStuck",group="failing"}', value: 1}
          - {labels: '{alertname="WarmUpStuck",group="overdue"}', value: 1}

  - name: offline offsets partitions page without any group series, unless a leader returns soon
    interval: 1m
    input_series:
      - series: groupkit_look_timestamp_seconds
        values: 0+60x30
      - series: groupkit_offline_offsets_partitions{instance="outage"}
        values: 2x30
      - series: groupkit_offline_offsets_partitions{instance="election"}
        values: _x5 17 stale
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples: [{labels: '{alertname="CoordinatorOffline",instance="outage"}', value: 1}]
