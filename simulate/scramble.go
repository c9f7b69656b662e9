package simulate

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// Scramble makes each callback of a process overwrite its arguments before it returns, except for the bytes of
// keys, values and header values. That must change nothing else. Call it before processes start.
//
// A scenario's handler must copy the records that it keeps.
func (c *Cluster) Scramble() { c.scrambles = true }

// scramble overwrites everything that the arguments point to, if the cluster scrambles.
func (c *Cluster) scramble(arguments ...any) {
	if c.scrambles {
		for _, argument := range arguments {
			overwrite(reflect.ValueOf(argument))
		}
	}
}

// overwrite uses reflection, so that it also covers fields that are added later. It leaves errors intact.
func overwrite(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return
		}
		if r, ok := v.Interface().(*kgo.Record); ok {
			overwriteRecord(r)
			return
		}
		overwrite(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				overwrite(value)
			}
		}
	case reflect.Slice:
		all := v.Slice(0, v.Cap()) // append can reach the spare capacity
		for i := range all.Len() {
			overwrite(all.Index(i))
		}
		if n := v.Len(); n > 0 {
			reflect.Swapper(v.Interface())(0, n-1)
			v.Index(n / 2).SetZero() // as slices.DeleteFunc does
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			overwrite(value)
		}
		v.Clear()
	}
	switch {
	case !v.CanSet():
	case v.CanInt():
		v.SetInt(v.Int() + 1000)
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	case v.CanFloat():
		v.SetFloat(-1)
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString("scrambled")
	}
}

func overwriteRecord(r *kgo.Record) {
	junk := kgo.RecordHeader{Key: "scrambled", Value: []byte("scrambled")}
	headers := r.Headers[:cap(r.Headers)]
	for i := range headers {
		headers[i] = junk
	}
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	*r = kgo.Record{
		Key: junk.Value, Value: junk.Value, Headers: []kgo.RecordHeader{junk}, Timestamp: r.Timestamp.Add(1000 * time.Hour),
		Topic: "scrambled", Partition: r.Partition + 1, Offset: r.Offset + 1000, Attrs: kgo.NewRecordAttrs(kgo.RecordAttrsOpts{Control: true}),
		LeaderEpoch: r.LeaderEpoch + 1000, ProducerID: 1000, ProducerEpoch: 1000, Context: canceled,
	}
}

func (c *Cluster) scramblingHandler(handler member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		defer c.scramble(records)
		return handler(ctx, records)
	}
}

func (c *Cluster) scramblingAssignor(assignor assign.Assignor) assign.Assignor {
	if !c.scrambles {
		return assignor
	}
	return assign.New(assignor.Name(), func(g assign.Group) (assign.Plan, error) {
		defer c.scramble(g)
		plan, err := assignor.Assign(g)
		return plan.Clone(), err // it may share slices with g
	})
}

// scrambleHooks wraps the callbacks that cfg has, except OnEvent, which the recorder wraps.
func (c *Cluster) scrambleHooks(cfg *member.HooksConfig) {
	cfg.Protocols = slices.Clone(cfg.Protocols)
	for i, p := range cfg.Protocols {
		cfg.Protocols[i].Assignor = c.scramblingAssignor(p.Assignor)
	}
	if weights := cfg.Weights; weights != nil && c.scrambles {
		cfg.Weights = func(ctx context.Context, topics []assign.Topic) (map[string][]float64, error) {
			defer c.scramble(topics)
			return weights(ctx, topics)
		}
	}
	if onPlan := cfg.OnPlan; onPlan != nil && c.scrambles {
		cfg.OnPlan = func(ctx context.Context, round member.Rebalance) (assign.Plan, error) {
			defer c.scramble(round)
			plan, err := onPlan(ctx, round)
			return plan.Clone(), err
		}
	}
}

// scrambleConfig is scrambleHooks for a Member.
func (c *Cluster) scrambleConfig(cfg *member.Config) {
	if !c.scrambles {
		return
	}
	c.scrambleHooks(&cfg.HooksConfig)
	if onFailure := cfg.OnFailure; onFailure != nil {
		cfg.OnFailure = func(ctx context.Context, failure member.Failure) member.Decision {
			defer c.scramble(failure)
			return onFailure(ctx, failure)
		}
	}
	if orderKey := cfg.OrderKey; orderKey != nil {
		cfg.OrderKey = func(r *kgo.Record) []byte {
			defer c.scramble(r)
			return orderKey(r)
		}
	}
	if len(cfg.Monitors) > 0 { // else it would change the size of the first batch
		cfg.Monitors = slices.Insert(slices.Clone(cfg.Monitors), 0, func(_ context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			c.scramble(records)
			return nil, func(member.HandlerCall) { c.scramble(records) }
		})
	}
}

// cloneEvent returns a copy that shares only the error with e.
func cloneEvent(e member.Event) member.Event {
	e.Topics = slices.Clone(e.Topics)
	e.Causes = slices.Clone(e.Causes)
	e.Data = slices.Clone(e.Data)
	e.Loads = slices.Clone(e.Loads)
	e.Assigned = slices.Clone(e.Assigned)
	for i, topic := range e.Assigned {
		e.Assigned[i].Partitions = slices.Clone(topic.Partitions)
	}
	if e.Plan != nil {
		e.Plan = new(e.Plan.Clone())
	}
	if e.Stats != nil {
		e.Stats = new(*e.Stats)
	}
	return e
}
