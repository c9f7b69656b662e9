package act

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/shell"
)

// Kind is the type of a leader election: [Preferred] or [Unclean].
type Kind struct {
	unclean bool
	consent Consent
}

// Preferred is the election that makes the first replica of a partition its leader.
func Preferred() Kind { return Kind{} }

// Unclean is the election that gives an offline partition a leader, even one that is out of sync.
// [Actor.Elect] requires consent to be [RecordsMayBeLost]; [Actor.Preview] ignores it.
func Unclean(consent Consent) Kind { return Kind{unclean: true, consent: consent} }

// String returns "preferred" or "unclean".
func (k Kind) String() string {
	if k.unclean {
		return "unclean"
	}
	return "preferred"
}

// Consent is the confirmation that an unclean election requires.
type Consent string

// RecordsMayBeLost confirms that the caller accepts the data loss of an unclean election.
const RecordsMayBeLost Consent = "records may be lost"

// ErrConsent is the cause of the error of [Actor.Elect] for an unclean election
// without [RecordsMayBeLost].
var ErrConsent = errors.New("an unclean election loses any records that the new leader lacks; pass act.RecordsMayBeLost to confirm")

// CodeConsent means that an unclean election was requested without consent.
const CodeConsent inspect.Code = "CONSENT_NEEDED"

// CodeNotAsPredicted means that the elected leader differs from the prediction, because the cluster
// changed in the meantime.
const CodeNotAsPredicted inspect.Code = "LEADER_NOT_AS_PREDICTED"

// ResultUnknown is the result of an election whose outcome the controller did not report: the whole
// request failed or was rejected, or the response omitted the partition.
const ResultUnknown predict.ElectionResult = "UNKNOWN"

// Election is the predicted or actual outcome of an election for one partition.
type Election struct {
	predict.TopicPartition
	// From is the previous leader, or nil if there was none.
	From *int32 `json:"from"`
	// Predicted is the new leader according to package predict, or nil for none.
	Predicted *int32 `json:"predicted"`
	// Reason is the rule that selects Predicted. It is empty if the leader does not change.
	Reason predict.Rule `json:"reason"`
	// To is the leader observed after the election. Nil if there is none or it was not checked.
	To *int32 `json:"to"`
	// Result is the controller's result: [predict.ElectionDone], a Kafka error name, or
	// [ResultUnknown]. It is the predicted result in a preview, and for a partition that was not
	// sent because it needs no election.
	Result predict.ElectionResult `json:"result"`
	// Done reports whether the controller responded, so that Result and To are observed values.
	Done bool `json:"done"`
}

// Actor changes a cluster through a client that the caller owns. It is safe for concurrent use.
type Actor struct {
	client   *kgo.Client
	in       *inspect.Inspector
	groupctl []string
}

// New returns an Actor. It sends no requests.
func New(client *kgo.Client) *Actor {
	return &Actor{client: client, in: inspect.New(client, inspect.SkipMinISR(), inspect.SkipGroups()), groupctl: []string{"groupctl"}}
}

// WithCommands returns an Actor whose messages suggest commands with the given prefix, such as
// "groupctl", "-b", "kafka:9092". The default is "groupctl". The words appear in messages, so they
// must not contain secrets.
func (a *Actor) WithCommands(words ...string) *Actor {
	return &Actor{client: a.client, in: a.in, groupctl: slices.Clone(words)}
}

// command returns a command about a group that people can paste.
func (a *Actor) command(name, group string, flags ...string) string {
	return shell.Join(a.groupctl...) + " " + shell.OfGroup(name, group, flags...)
}

const (
	// batch is how many partitions go into one request. The controller takes up to
	// 10,000 changes at a time.
	batch = 1000
	// look is how often the leaders are looked at until the election has spread.
	look = 100 * time.Millisecond
	// longest bounds the wait for the controller, and then that for the election
	// to spread, where the context has no deadline.
	longest = 30 * time.Second
)

// Preview predicts the election for the given partitions, or for all partitions if none is given,
// without changing anything. [predict.AllPartitions] selects all partitions of a topic. Each
// explicitly named partition gets a row, in argument order. Other partitions get a row only if they
// need an election.
//
// Errors reports partitions that do not exist, partitions of unauthorized topics
// ([inspect.CodeNotAuthorized]), and elections that would be rejected. The requests and ACLs are
// those of [inspect.Inspector.ElectionState].
func (a *Actor) Preview(ctx context.Context, kind Kind, partitions ...predict.TopicPartition) (inspect.Answer[[]Election], error) {
	state, err := a.in.ElectionState(ctx)
	answer := inspect.Answer[[]Election]{
		ClusterID: state.ClusterID, ObservedAt: state.ObservedAt, Warnings: state.Warnings,
		// What else cannot be read is no part of what is asked for.
		Errors: []inspect.Problem{},
	}
	if err != nil {
		answer.Errors = state.Errors
		return answer, err
	}
	answer.Warnings = append(answer.Warnings, state.Errors...)
	step := predict.ElectPreferred
	if kind.unclean {
		step = predict.ElectUnclean
	}
	outcome, err := predict.Run(state.Data, step(partitions...))
	if err != nil {
		return answer, err // elections name no nodes
	}
	answer.Data = make([]Election, 0, len(outcome.Elections))
	hidden := a.hidden(ctx, outcome.Elections)
	for _, e := range outcome.Elections {
		row := Election{TopicPartition: e.TopicPartition, From: e.From, Predicted: e.To, Reason: e.Reason, Result: e.Result}
		if p, refused := row.problem(kind); refused {
			if why, isHidden := hidden[e.Topic]; isHidden {
				p = why
			}
			if !slices.ContainsFunc(answer.Errors, func(told inspect.Problem) bool { return told.Message == p.Message }) {
				answer.Errors = append(answer.Errors, p)
			}
		}
		if e.Result != predict.ElectionUnknownPartition {
			answer.Data = append(answer.Data, row)
		}
	}
	inOrder(answer.Data, partitions)
	return answer, nil
}

// hidden are the topics named that exist or not, and may not be seen: who asks for all
// topics is not told of them.
func (a *Actor) hidden(ctx context.Context, elections []predict.Election) map[string]inspect.Problem {
	var topics []string
	for _, e := range elections {
		if e.Result == predict.ElectionUnknownPartition && !slices.Contains(topics, e.Topic) {
			topics = append(topics, e.Topic)
		}
	}
	hidden := map[string]inspect.Problem{}
	if len(topics) == 0 {
		return hidden
	}
	named, _ := a.in.Partitions(ctx, topics...) // its error is among the Errors
	for _, p := range named.Errors {
		if p.Code == inspect.CodeNotAuthorized {
			hidden[p.Target] = p
		}
	}
	return hidden
}

// inOrder sorts rows as their partitions were named.
func inOrder(rows []Election, named []predict.TopicPartition) {
	places := make(map[predict.TopicPartition]int, len(named))
	for i, tp := range slices.Backward(named) {
		places[tp] = i
	}
	place := func(e Election) int {
		if at, ok := places[e.TopicPartition]; ok {
			return at
		}
		return places[predict.TopicPartition{Topic: e.Topic, Partition: predict.AllPartitions}]
	}
	slices.SortStableFunc(rows, func(a, b Election) int { return cmp.Compare(place(a), place(b)) })
}

// Elect runs the election. It first calls [Actor.Preview], and requests elections only for the
// partitions that need one. It then waits, up to the context's deadline, until the brokers report
// the new leaders, and records them in To.
//
// Rejected elections are reported in Errors. A leader that differs from the prediction causes the
// warning [CodeNotAsPredicted]. Partitions are sent in batches of 1,000. If a request fails or its
// response omits partitions, Errors has one entry for that request, and the affected rows have
// [ResultUnknown].
//
// Elect returns an error if nothing was done: no broker responded, the controller rejected the
// whole request, an unclean election lacks consent ([CodeConsent]), or the brokers are older than
// Kafka 2.4 and support only preferred elections ([inspect.CodeUnsupported]).
//
// It requires ALTER on the cluster, and the ACLs of Preview.
func (a *Actor) Elect(ctx context.Context, kind Kind, partitions ...predict.TopicPartition) (inspect.Answer[[]Election], error) {
	if kind.unclean && kind.consent != RecordsMayBeLost {
		p := inspect.Problem{Code: CodeConsent, Target: "cluster", Message: ErrConsent.Error(), Cause: ErrConsent}
		return inspect.Answer[[]Election]{ObservedAt: time.Now().UTC(), Warnings: []inspect.Problem{}, Errors: []inspect.Problem{p}}, p
	}
	answer, err := a.Preview(ctx, kind, partitions...)
	if err != nil {
		return answer, err
	}
	// What the preview found refused may be granted all the same: the controller judges.
	answer.Errors = slices.DeleteFunc(answer.Errors, func(p inspect.Problem) bool {
		return p.Code != inspect.CodeTopicNotFound && p.Code != inspect.CodeNotAuthorized
	})
	var asked []*Election
	for i := range answer.Data {
		if answer.Data[i].Result != predict.ElectionNotNeeded {
			asked = append(asked, &answer.Data[i])
		}
	}
	if kind.unclean && len(asked) > 0 && a.onlyPreferred(ctx) {
		p := inspect.Problem{
			Code: inspect.CodeUnsupported, Target: "cluster",
			Message: fmt.Sprintf("cannot run the unclean election of %s: these brokers support only preferred elections; unclean elections require Kafka 2.4", fewOf(asked)),
		}
		answer.Errors = append(answer.Errors, p)
		return answer, p
	}
	answered := false
	for rows := range slices.Chunk(asked, batch) {
		for _, row := range rows {
			row.Result = ResultUnknown
		}
		if err := a.request(ctx, kind, rows); err != nil {
			p := problemOf(err, fmt.Sprintf("run the %v election of %s", kind, fewOf(rows)))
			answer.Errors = append(answer.Errors, p)
			if !answered {
				return answer, p
			}
			continue
		}
		answered = true
		if rest := slices.DeleteFunc(slices.Clone(rows), func(row *Election) bool { return row.Done }); len(rest) > 0 {
			answer.Errors = append(answer.Errors, leftOut(kind, rest))
		}
	}
	a.observe(ctx, asked, &answer)
	for _, row := range asked {
		if p, refused := row.problem(kind); refused && row.Done {
			answer.Errors = append(answer.Errors, p)
		}
	}
	return answer, nil
}

// onlyPreferred reports whether the brokers know only v0 of the request, which has no type of
// election. The client would drop the type and ask for a preferred one.
func (a *Actor) onlyPreferred(ctx context.Context) bool {
	return rpc.New(a.client).CommonVersion(ctx, (&kmsg.ElectLeadersRequest{}).Key()) == 0
}

// request asks the controller, and notes its answer in the rows.
func (a *Actor) request(ctx context.Context, kind Kind, rows []*Election) error {
	ctx, cancel := within(ctx, longest)
	defer cancel()
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = 0
	if kind.unclean {
		req.ElectionType = 1
	}
	if deadline, ok := ctx.Deadline(); ok {
		req.TimeoutMillis = int32(max(1, time.Until(deadline).Milliseconds()))
	}
	byPartition := make(map[predict.TopicPartition]*Election, len(rows))
	topics := map[string]int{}
	for _, row := range rows {
		at, ok := topics[row.Topic]
		if !ok {
			at = len(req.Topics)
			topics[row.Topic] = at
			topic := kmsg.NewElectLeadersRequestTopic()
			topic.Topic = row.Topic
			req.Topics = append(req.Topics, topic)
		}
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, row.Partition)
		byPartition[row.TopicPartition] = row
	}
	resp, err := exchange.Await(ctx, func() (*kmsg.ElectLeadersResponse, error) { return req.RequestWith(ctx, a.client) })
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			row := byPartition[predict.TopicPartition{Topic: topic.Topic, Partition: p.Partition}]
			if row == nil {
				continue // nobody asked
			}
			row.Done, row.Result = true, predict.ElectionDone
			if err := kerr.TypedErrorForCode(p.ErrorCode); err != nil {
				row.Result = predict.ElectionResult(err.Message)
			}
		}
	}
	return nil
}

// observe waits until the brokers tell of new leaders, and notes who leads in the end.
func (a *Actor) observe(ctx context.Context, rows []*Election, answer *inspect.Answer[[]Election]) {
	ctx, cancel := within(ctx, longest)
	defer cancel()
	// What the controller told nothing of may have been done all the same.
	var topics []string
	for _, row := range rows {
		if !slices.Contains(topics, row.Topic) {
			topics = append(topics, row.Topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	ticker := time.NewTicker(look)
	defer ticker.Stop()
	seen := map[predict.TopicPartition]*int32{}
	for {
		now, err := a.in.Partitions(ctx, topics...)
		if err == nil {
			for _, p := range now.Data {
				seen[predict.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.Leader
			}
		}
		pending := false
		for _, row := range rows {
			leader, ok := seen[row.TopicPartition]
			if ok {
				row.To = leader
			}
			// Another leader than predicted is news as well.
			pending = pending || row.Done && row.Result == predict.ElectionDone && (!ok || !same(leader, row.Predicted) && same(leader, row.From))
		}
		if !pending {
			a.differences(rows, answer)
			return
		}
		select {
		case <-ctx.Done():
			a.differences(rows, answer)
			return
		case <-ticker.C:
		}
	}
}

func (a *Actor) differences(rows []*Election, answer *inspect.Answer[[]Election]) {
	for _, row := range rows {
		if row.Done && row.Result == predict.ElectionDone && !same(row.To, row.Predicted) {
			answer.Warnings = append(answer.Warnings, inspect.Problem{
				Code: CodeNotAsPredicted, Target: row.String(),
				Message: fmt.Sprintf("%s is led by %s after the election, but %s was predicted: the cluster changed in the meantime, or the brokers' metadata is not up to date yet", row, whom(row.To), whom(row.Predicted)),
			})
		}
	}
}

// within leaves time to show what was found out.
func within(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		most = min(most, time.Until(deadline)*9/10)
	}
	return context.WithTimeout(ctx, most)
}

func same(a, b *int32) bool {
	return a == nil && b == nil || a != nil && b != nil && *a == *b
}
