package kgox

// IsUnknownBroker reports whether a request by broker ID failed because the cluster no longer lists that broker.
// kgo does not export this error.
func IsUnknownBroker(err error) bool { return err != nil && err.Error() == "unknown broker" }
