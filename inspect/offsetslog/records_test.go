package offsetslog

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/testutil/goldentest"
)

func recordBytes(version int16, leader *string, generation int32, members int) []byte {
	value := kmsg.NewGroupMetadataValue()
	value.Version = version
	value.ProtocolType = "consumer"
	value.Generation = generation
	value.Protocol = new("range")
	value.Leader = leader
	for range members {
		value.Members = append(value.Members, kmsg.NewGroupMetadataValueMember())
	}
	return value.AppendTo(nil)
}

func TestGroupRecordsOfEachVersion(t *testing.T) {
	for version := int16(0); version <= newestGroupMetadata; version++ {
		for _, leader := range []*string{nil, new(""), new("a-1")} {
			record, err := DecodeHead(recordBytes(version, leader, 42, 3))
			if err != nil || record.Generation != 42 || record.Tombstone {
				t.Errorf("version %d: got %+v, %v, want generation 42", version, record, err)
			}
			if hasLeader := leader != nil && *leader != ""; (record.Leader != nil) != hasLeader || hasLeader && *record.Leader != *leader {
				t.Errorf("version %d: got leader %q, want %q", version, wire.OrEmpty(record.Leader), wire.OrEmpty(leader))
			}
		}
	}
}

// kafkaRecord is one line of records.txt, which Kafka's own classes wrote.
type kafkaRecord struct {
	number     int16
	key, value []byte
}

func kafkaRecords(t testing.TB) []kafkaRecord {
	t.Helper()
	text, err := os.ReadFile("testdata/records.txt")
	if err != nil {
		t.Fatal(err)
	}
	var records []kafkaRecord
	for line := range strings.Lines(string(text)) {
		var r kafkaRecord
		if _, err := fmt.Sscanf(line, "%d\t%x\t%x", &r.number, &r.key, &r.value); err != nil {
			t.Fatalf("cannot parse %q: %v", line, err)
		}
		records = append(records, r)
	}
	return records
}

func TestEveryRecordThatKafkaWritesIsDecoded(t *testing.T) {
	var out bytes.Buffer
	seen := map[int16]bool{}
	for _, r := range kafkaRecords(t) {
		key, err := ParseKey(r.key)
		if err != nil || key.Number != r.number || key.Group != "g" {
			t.Fatalf("type %d: got key %+v, %v, want that type and group g", r.number, key, err)
		}
		seen[r.number] = true
		entry := Entry{Kind: key.Kind, Type: wire.NonEmpty(key.GroupType)}
		if key.Kind == KindCommit {
			entry.Commit = &Commit{Topic: key.topic, Partition: key.partition}
		}
		if err := decodeValue(&entry, key, r.value, map[[16]byte]bool{}); err != nil {
			t.Errorf("type %d: %v", r.number, err)
		}
		line, err := json.Marshal(entry)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "%d %s\n", r.number, line)

		// Truncated values must not panic. Some decode, because trailing fields are
		// ignored.
		for n := range r.value {
			entry := Entry{Commit: &Commit{}}
			_ = decodeValue(&entry, key, r.value[:n], map[[16]byte]bool{})
		}
	}
	for number := range int16(24) {
		if _, known := recordTypeOf(number); known != seen[number] {
			t.Errorf("type %d: got known = %v, want %v", number, known, seen[number])
		}
	}
	goldentest.Check(t, "testdata/records.decoded.txt", out.String())
}

func FuzzRecordKey(f *testing.F) {
	for _, r := range kafkaRecords(f) {
		f.Add(r.key)
	}
	f.Add([]byte{})
	f.Add([]byte{0, 2, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, raw []byte) {
		key, err := ParseKey(raw)
		if err != nil || key.Number != recordClassicGroup {
			return
		}
		// Compare with kmsg.
		twin := kmsg.NewGroupMetadataKey()
		if err := twin.ReadFrom(raw); err != nil || twin.Version != 2 || twin.Group != key.Group {
			t.Errorf("key %x: got group %q, want kmsg's %+v, %v", raw, key.Group, twin, err)
		}
	})
}

// FuzzRecord checks that the decoders survive inflated lengths, and agree with
// kmsg on classic groups and commits.
func FuzzRecord(f *testing.F) {
	for _, r := range kafkaRecords(f) {
		f.Add(r.key, r.value)
	}
	f.Fuzz(func(t *testing.T, rawKey, value []byte) {
		key, err := ParseKey(rawKey)
		if err != nil {
			return
		}
		entry := Entry{Commit: &Commit{}}
		if err := decodeValue(&entry, key, value, map[[16]byte]bool{}); err != nil {
			if entry.Generation != nil || entry.Details != nil || entry.Assignment != nil || entry.Epoch != nil || entry.Topics != nil || entry.ShareState != nil {
				t.Fatalf("got error %v with %+v, want no decoded fields", err, entry)
			}
			return
		}
		if key.Kind == KindCommit {
			twin := kmsg.NewOffsetCommitValue()
			if err := twin.ReadFrom(value); err == nil && twin.Version < 4 && entry.Commit.Offset != nil && twin.Offset != *entry.Commit.Offset {
				t.Fatalf("value %x: got offset %d, want kmsg's %d", value, *entry.Commit.Offset, twin.Offset)
			}
		}
		if key.Kind == KindGeneration {
			twin := kmsg.NewGroupMetadataValue()
			if err := twin.ReadFrom(value); err == nil && (twin.Generation != entry.Generation.Generation || len(twin.Members) != len(entry.Generation.Members)) {
				t.Fatalf("value %x: got %+v, want kmsg's %+v", value, entry.Generation, twin)
			}
		}
	})
}

func FuzzGroupRecord(f *testing.F) {
	for version := int16(0); version <= newestGroupMetadata; version++ {
		f.Add(recordBytes(version, new("a"), 7, 2))
		f.Add(recordBytes(version, nil, -1, 0))
	}
	f.Add([]byte{})
	f.Add([]byte{0, 4, 0xff, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, raw []byte) {
		record, err := DecodeHead(raw)
		twin := kmsg.NewGroupMetadataValue()
		if twinErr := twin.ReadFrom(raw); twinErr != nil || len(raw) == 0 || twin.Version < 0 || twin.Version > newestGroupMetadata {
			return // the head can be valid when the rest is not
		}
		if err != nil || record.Generation != twin.Generation {
			t.Fatalf("value %x: got %+v, %v, want kmsg's %+v", raw, record, err, twin)
		}
		leader, twinLeader := "", ""
		if record.Leader != nil {
			leader = *record.Leader
		}
		if twin.Leader != nil {
			twinLeader = *twin.Leader
		}
		if leader != twinLeader {
			t.Fatalf("value %x: got leader %q, want kmsg's %q", raw, leader, twinLeader)
		}
	})
}

func FuzzReadMember(f *testing.F) {
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Topics = []string{"orders"}
	assignment := kmsg.NewConsumerMemberAssignment()
	f.Add("consumer", "sticky", metadata.AppendTo(nil), assignment.AppendTo(nil))
	f.Add("own", "own", []byte{0, 1, 0x7f, 0xff, 0xff, 0xff}, []byte{0, 0, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, protocolType, assignor string, metadata, assignment []byte) {
		member, err := ReadMember(protocolType, assignor, metadata, assignment)
		if err != nil && member.Topics != nil && member.Assigned != nil {
			t.Errorf("got error %v with both parts decoded, want nil", err)
		}
	})
}

// The values were written by Kafka 4.3's
// StreamsGroupCurrentMemberAssignmentValue, one per streams.MemberState.
func TestStatesOfStreamsMembers(t *testing.T) {
	for raw, want := range map[string]string{
		"000000000009000000080101010101010100": "Stable",
		"000000000009000000080201010101010100": "Unrevoked",
		"000000000009000000080301010101010100": "Unreleased",
		"000000000009000000087f01010101010100": "Unknown",
	} {
		value, err := hex.DecodeString(raw)
		if err != nil {
			t.Fatal(err)
		}
		assignment, err := DecodeAssignment(recordStreamsCurrent, value, map[[16]byte]bool{})
		if err != nil {
			t.Fatal(err)
		}
		if *assignment.State != want {
			t.Errorf("the state is %s, want %s", *assignment.State, want)
		}
	}
}
