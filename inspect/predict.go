package inspect

import (
	"context"
	"fmt"

	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/problem"
)

// Predict simulates a sequence of steps, such as broker crashes, without changing the cluster. It
// reports each partition's new leader and the rule that elects it, the partitions that would go
// offline, the groups whose coordinator would move, and whether the controller quorum would keep
// its majority.
//
//	in.Predict(ctx, predict.Crash(2, 3))
//	in.Predict(ctx, predict.Stop(2), predict.Return(2), predict.ElectPreferred())
//
// It calls [Inspector.ElectionState] and then [predict.Run]; see those for guarantees and limits.
// If a step names an unknown broker or rack, there is no prediction, and Errors has
// [CodeNodeNotFound]. Stopping a node that is already down, or restarting one that is already up,
// causes the warning [CodeNoEffect].
func (in *Inspector) Predict(ctx context.Context, steps ...predict.Step) (Answer[predict.Outcome], error) {
	return predicted(ctx, in, func(c predict.Cluster) (predict.Outcome, []predict.Idle, error) {
		outcome, err := predict.Run(c, steps...)
		return outcome, outcome.Idle, err
	})
}

// PredictRolling is like [Inspector.Predict] for a rolling restart; see [predict.Roll]. Each step
// takes some nodes down, and they restart before the next step.
//
//	in.PredictRolling(ctx, predict.StopRacks("a"), predict.StopRacks("b"))
func (in *Inspector) PredictRolling(ctx context.Context, steps ...predict.Step) (Answer[predict.Rolling], error) {
	return predicted(ctx, in, func(c predict.Cluster) (predict.Rolling, []predict.Idle, error) {
		rolling, err := predict.Roll(c, steps...)
		return rolling, rolling.Idle, err
	})
}

// predicted runs a prediction on the cluster's current state.
func predicted[T any](ctx context.Context, in *Inspector, run func(predict.Cluster) (T, []predict.Idle, error)) (Answer[T], error) {
	answer := newAnswer[T]()
	state, err := in.ElectionState(ctx)
	answer.ClusterID = state.ClusterID
	answer.ObservedAt = state.ObservedAt
	answer.Warnings = state.Warnings
	answer.Errors = state.Errors
	if err != nil {
		return answer, err
	}
	data, without, err := run(state.Data)
	if err != nil {
		answer.missing(Problem{Code: CodeNodeNotFound, Target: problem.Cluster, Cause: err, Message: "cannot predict: " + err.Error()})
		return answer, nil
	}
	answer.Data = data
	for _, idle := range without {
		answer.warn(idleProblem(idle))
	}
	return answer, nil
}

func idleProblem(idle predict.Idle) Problem {
	p := Problem{Code: CodeNoEffect, Target: fmt.Sprintf("node %d", idle.Node)}
	p.Message = fmt.Sprintf("node %d is already up, so its return has no effect", idle.Node)
	if idle.Down {
		p.Message = fmt.Sprintf("node %d is already down, so stopping it has no effect", idle.Node)
	}
	return p
}
