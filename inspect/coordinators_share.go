package inspect

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// ShareKey returns the key that Kafka hashes to find the coordinator of a share partition:
// "group:topicId:partition". The topic ID is in Kafka's base64 UUID format
// (SharePartitionKey.asCoordinatorKey).
func ShareKey(group string, topicID [16]byte, partition int32) string {
	return fmt.Sprintf("%s:%s:%d", group, base64.RawURLEncoding.EncodeToString(topicID[:]), partition)
}

// shareKey is a parsed argument of ShareCoordinators. Kafka has no coordinator for a blank group
// name (SharePartitionKey.getInstance). The name may contain the separator ":", but a topic may not.
type shareKey struct {
	given     string
	group     string
	topic     string    // name or ID, as given
	topicID   *[16]byte // topic parsed as an ID; nil if it can only be a name
	partition int32
}

// blanks are the characters that Java's String.trim removes.
const blanks = "\x00\x01\x02\x03\x04\x05\x06\x07\x08\t\n\v\f\r\x0e\x0f" +
	"\x10\x11\x12\x13\x14\x15\x16\x17\x18\x19\x1a\x1b\x1c\x1d\x1e\x1f "

func parseShareKey(text string) (shareKey, *Problem) {
	key := shareKey{given: text}
	bad := &Problem{
		Code: CodeInvalidName, Target: text,
		Message: fmt.Sprintf("invalid share key %q: use GROUP:TOPIC:PARTITION, with a topic name or ID, and a group that is not blank", text),
	}
	parts := strings.Split(text, ":")
	if len(parts) < 3 {
		return key, bad
	}
	last := len(parts) - 1
	key.group = strings.Join(parts[:last-1], ":")
	key.topic = parts[last-1]
	if strings.Trim(key.group, blanks) == "" || key.topic == "" {
		return key, bad
	}
	partition, err := strconv.ParseInt(parts[last], 10, 32)
	if err != nil || partition < 0 {
		return key, bad
	}
	key.partition = int32(partition)
	if id, err := base64.RawURLEncoding.Strict().DecodeString(key.topic); err == nil && len(id) == 16 {
		key.topicID = (*[16]byte)(id)
	}
	return key, nil
}

func (in *Inspector) shareCoordinators(ctx context.Context, given []string) (Answer[[]Coordinator], error) {
	failed := newAnswer[[]Coordinator]()
	given, invalid := uniqueNames(rpc.ShareKind.What, given)
	if invalid != nil {
		return failed.fail(*invalid)
	}
	var keys []shareKey
	names := map[string]bool{}
	for _, text := range given {
		key, problem := parseShareKey(text)
		if problem != nil {
			return failed.fail(*problem)
		}
		keys = append(keys, key)
		if memberbytes.IsValidTopic(key.topic) {
			names[key.topic] = true
		}
	}
	var ids map[string][16]byte
	var rejected map[string]Problem
	if len(names) > 0 {
		resp, err := in.cluster.Metadata(ctx, wire.SortedKeys(names))
		if err != nil {
			return failed.fail(problem.UnreachableCluster(in.client, err))
		}
		ids, rejected = rpc.TopicIDs(resp)
	}
	var problems []Problem
	var written []string
	for _, key := range keys {
		// A 22-character name can also parse as an ID. An existing topic of that name wins.
		if id, ok := ids[key.topic]; ok {
			key.topicID = &id
		}
		if key.topicID == nil {
			p, ok := rejected[key.topic]
			if !ok {
				p = rpc.TopicProblem(key.topic, kerr.UnknownTopicOrPartition)
			}
			p.Target = key.given
			problems = append(problems, p)
			continue
		}
		written = append(written, ShareKey(key.group, *key.topicID, key.partition))
	}
	answer, err := in.coordinators(ctx, rpc.ShareKind, written)
	answer.missing(problems...)
	return answer, err
}
