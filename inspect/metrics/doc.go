// Package metrics exports Prometheus metrics for a cluster's groups: consumer lag, membership
// changes and problems.
//
//	exporter := metrics.New(client, metrics.Options{})
//	go exporter.Run(ctx)
//	http.Handle("/metrics", exporter)
//
// The exporter polls the cluster at a bounded rate, independent of scrapes. A scrape returns the
// latest results and sends no request to a broker. If the process already serves /metrics, choose
// another path.
//
// # ACLs
//
// The client needs DESCRIBE on the groups and their topics. Some metrics need more:
//   - Record ages: READ on the topics. The exporter does not estimate them.
//   - The time until retention deletes records: READ and DESCRIBE_CONFIGS on the topics.
//   - Generations and the causes of rebalances: READ on __consumer_offsets.
//   - The name of an open transaction: READ on the topic, and DESCRIBE on the transactional ID.
//
// If the age or the retention is denied, groupkit_look_problems reports that, unless [Options.NoAge] is set.
// The exporter reads topic configs also from ZooKeeper, as with [inspect.ReadTopicConfigs].
//
// # Failures
//
// If a poll fails, the affected metrics keep their last known values, so a broker outage never
// appears as zero or absent lag. The metrics groupkit_group_look_failed and groupkit_look_problems
// (a "look" is a poll) report the failure, labeled with a Code from package inspect/problem.
// groupkit_group_look_timestamp_seconds is the time of the last successful poll.
//
// An empty group still reports its lag, which grows. A deleted group has no series. Counters start
// at 0 when the process starts, and when a group is recreated.
//
// For client-side metrics of one member, see package plugin/prom.
package metrics
