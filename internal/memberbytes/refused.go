package memberbytes

import "encoding/json"

// RefusedLabel is the label in which a member asks the leader not to assign it certain partitions. Its
// value is a JSON object that maps topics to partition numbers.
const RefusedLabel = "groupkit.refused"

// Refused decodes the RefusedLabel among a member's labels. An invalid value refuses nothing.
func Refused(labels map[string]string) (refused Partitions) {
	value := labels[RefusedLabel]
	if value == "" || json.Unmarshal([]byte(value), &refused) != nil {
		return nil
	}
	return refused
}
