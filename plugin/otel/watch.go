package otel

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.41.0"

	"github.com/groupkit/groupkit/member"
)

const (
	healthKey = attribute.Key("groupkit.health") // a member.HealthState
	causeKey  = attribute.Key("groupkit.cause")  // a member.Blocker
	reasonKey = attribute.Key("groupkit.reason") // a member.ScaleLimit
)

var healthStates = []member.HealthState{member.HealthJoining, member.HealthStarting, member.HealthIdle, member.HealthWorking, member.HealthStalled, member.HealthFenced, member.HealthClosed}

// Watch registers gauges that are read from the member whenever metrics are collected:
//
//	groupkit.health           1 for the member's state and 0 for the others, by groupkit.health
//	groupkit.ready            1 while member.Health.Ready is true, else 0
//	groupkit.handler.lag      offsets between the position and the end of the partition, if known
//	groupkit.handler.paused   1 from Pause to Resume
//	groupkit.handler.blocked  seconds without progress, by groupkit.cause, a member.Blocker; present
//	                          only while the partition is blocked
//	groupkit.handler.demand   member.PartitionStatus.Demand
//	groupkit.load.demand      handler calls that must run at once to keep up
//	groupkit.load.capacity    handler calls that the member can serve at once
//	groupkit.members.needed   member.Scale.Needed; present only on the leader
//	groupkit.scale.limited    by groupkit.reason, downstream or partitions: 1 while it is
//	                          member.Scale.Limit, else 0; present only on the leader
//
// The demand and capacity gauges need member.Config.AutoBalance, and are absent until the member
// has measured its load. groupkit.load.capacity is absent while no limit on concurrent handler
// calls is known. groupkit.members.needed and groupkit.scale.limited need AutoBalance too, and are
// absent until the leader has an estimate.
//
// All gauges have the attribute messaging.consumer.group.name. The groupkit.handler gauges also
// have messaging.destination.name and messaging.destination.partition.id.
//
// When you close the member, call Unregister on the returned Registration. Watch returns an error
// if the meter provider rejects an instrument.
func Watch(m *member.Member, options ...Option) (metric.Registration, error) {
	meter := newSettings(options).metrics.Meter(instrumentation, metric.WithSchemaURL(semconv.SchemaURL))
	health, healthErr := meter.Int64ObservableGauge("groupkit.health", metric.WithDescription("The member's health state."))
	ready, readyErr := meter.Int64ObservableGauge("groupkit.ready", metric.WithDescription("Whether the member is in the group and consuming all its partitions."))
	lag, lagErr := meter.Int64ObservableGauge("groupkit.handler.lag", metric.WithUnit("{record}"), metric.WithDescription("Offsets between the position and the end of the partition."))
	paused, pausedErr := meter.Int64ObservableGauge("groupkit.handler.paused", metric.WithDescription("Whether the application has paused the partition."))
	blocked, blockedErr := meter.Float64ObservableGauge("groupkit.handler.blocked", metric.WithUnit("s"), metric.WithDescription("How long the partition has had work without making progress."))
	calls := metric.WithUnit("{call}")
	partitionDemand, partitionErr := meter.Float64ObservableGauge("groupkit.handler.demand", calls, metric.WithDescription("Handler calls that must run at once to keep up with the partition."))
	demand, demandErr := meter.Float64ObservableGauge("groupkit.load.demand", calls, metric.WithDescription("Handler calls that must run at once to keep up with the member's partitions."))
	capacity, capacityErr := meter.Float64ObservableGauge("groupkit.load.capacity", calls, metric.WithDescription("Handler calls that the member can serve at once."))
	needed, neededErr := meter.Int64ObservableGauge("groupkit.members.needed", metric.WithUnit("{member}"), metric.WithDescription("Members that the group needs, as estimated by its leader."))
	limited, limitedErr := meter.Int64ObservableGauge("groupkit.scale.limited", metric.WithDescription("Whether this bottleneck keeps more members from helping."))
	if err := errors.Join(healthErr, readyErr, lagErr, pausedErr, blockedErr, partitionErr, demandErr, capacityErr, neededErr, limitedErr); err != nil {
		return nil, fmt.Errorf("creating the member's gauges: %w", err)
	}
	name, _ := m.Client().OptValue(kgo.ConsumerGroup).(string)
	group := semconv.MessagingConsumerGroupName(name)
	return meter.RegisterCallback(func(_ context.Context, to metric.Observer) error {
		current := m.Health()
		to.ObserveInt64(ready, number(current.Ready()), metric.WithAttributes(group))
		for _, state := range healthStates {
			to.ObserveInt64(health, number(state == current.State), metric.WithAttributes(group, healthKey.String(string(state))))
		}
		load := m.Load()
		measured := load != member.Load{}
		if measured {
			to.ObserveFloat64(demand, load.Demand, metric.WithAttributes(group))
		}
		if load.Capacity > 0 {
			to.ObserveFloat64(capacity, load.Capacity, metric.WithAttributes(group))
		}
		if scale, known := m.Scale(); known {
			to.ObserveInt64(needed, int64(scale.Needed), metric.WithAttributes(group))
			for _, limit := range []member.ScaleLimit{member.ScaleLimitDownstream, member.ScaleLimitPartitions} {
				to.ObserveInt64(limited, number(limit == scale.Limit), metric.WithAttributes(group, reasonKey.String(limit.String())))
			}
		}
		for _, p := range m.Partitions() {
			where := metric.WithAttributes(group, semconv.MessagingDestinationName(p.Topic), partitionAttr(p.Partition))
			if p.Lag >= 0 {
				to.ObserveInt64(lag, p.Lag, where)
			}
			to.ObserveInt64(paused, number(p.Paused), where)
			if measured {
				to.ObserveFloat64(partitionDemand, p.Demand, where)
			}
			if p.Blocked != "" {
				to.ObserveFloat64(blocked, time.Since(p.BlockedSince).Seconds(), where, metric.WithAttributes(causeKey.String(string(p.Blocked))))
			}
		}
		return nil
	}, health, ready, lag, paused, blocked, partitionDemand, demand, capacity, needed, limited)
}

func number(is bool) int64 {
	if is {
		return 1
	}
	return 0
}
