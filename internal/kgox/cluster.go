package kgox

import "fmt"

// CheckCluster returns an error if two cluster IDs are both known, and differ. kgo follows a bootstrap address that
// leads to another cluster, and each client does so at a time of its own.
func CheckCluster(got, want string) error {
	if got == "" || want == "" || got == want {
		return nil
	}
	return fmt.Errorf("the brokers' addresses now lead to cluster %q instead of %q", got, want)
}
