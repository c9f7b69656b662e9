package main

import (
	"encoding/json"
	"fmt"
)

const (
	formatVersion = 1

	// maxStandbys is how many partition numbers, of up to seven digits, fit into a member's 2 KiB of Plan.Data.
	maxStandbys = 250
)

// A report is a member's JoinData. Its lists hold partition numbers, each of which stands for that partition of
// all topics. The reports are all that a leader needs, so a new leader continues where the last one stopped.
//
// A member's Plan.Data is a report with only Standbys and Kept.
type report struct {
	Version  int     `json:"standbyVersion"`
	Active   []int32 `json:"active,omitempty"`   // the member consumes them
	Loaded   []int32 `json:"loaded,omitempty"`   // it could start them without a load
	Standbys []int32 `json:"standbys,omitempty"` // the last plan's list, whether loaded or not
	Kept     []int32 `json:"kept,omitempty"`     // the last plan's list of copies whose replacement is not loaded
}

func (r report) encode() []byte {
	r.Version = formatVersion
	data, _ := json.Marshal(r) // integers cannot fail
	return data
}

func decodeReport(data []byte) (report, error) {
	var r report
	if err := json.Unmarshal(data, &r); err != nil {
		return report{}, fmt.Errorf("missing or invalid standby data: %w", err)
	}
	if r.Version != formatVersion {
		return report{}, fmt.Errorf("the standby data has version %d, not %d", r.Version, formatVersion)
	}
	return r, nil
}
