package shell

import (
	"fmt"
	"math"
	"time"
)

// Longer returns a flag that is set to the needed time, in whole minutes, such as "--for 2m". If the user has
// already given that much, it doubles the given time instead, so that the advice is never to repeat a command.
func Longer(flag string, needed, given time.Duration) string {
	if needed <= given {
		needed = 2 * given
	}
	return fmt.Sprintf("%s %.0fm", flag, math.Ceil(needed.Minutes()))
}
