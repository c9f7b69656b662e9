package problem_test

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/problem"
)

// Handle an error of the inspector by its code, or by Kafka's error.
func ExampleProblem() {
	var err error = problem.From(kerr.GroupAuthorizationFailed, "billing", "describe the group", "DESCRIBE on the group")

	if p, ok := errors.AsType[problem.Problem](err); ok {
		fmt.Println(p.Code, p.Target)
	}
	fmt.Println(errors.Is(err, kerr.GroupAuthorizationFailed))
	// Output:
	// NOT_AUTHORIZED billing
	// true
}
