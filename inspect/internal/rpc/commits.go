package rpc

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// CommittedOffset is a group's committed offset in one partition.
type CommittedOffset struct {
	Offset int64
	// Lag is the lag that the broker reports for a share group, or negative if it reports none.
	Lag int64
	// LoadMetadata is the commit's metadata if that has a load, and otherwise empty.
	LoadMetadata memberbytes.OffsetMetadata
	// Claimed is whether a member has started the partition with RunPartitions.
	Claimed bool
	// Err is the partition-level error.
	Err error
}

func committedOffset(offset int64, text *string, code int16) CommittedOffset {
	metadata := memberbytes.OffsetMetadataOf(text)
	c := CommittedOffset{Offset: offset, Lag: -1, Claimed: metadata.Owner() > 0, Err: kerr.ErrorForCode(code)}
	if metadata.HasLoad() {
		c.LoadMetadata = metadata
	}
	return c
}

// GroupCommits are the committed offsets of one group. Newer brokers identify topics by ID only.
type GroupCommits struct {
	ByName map[string]map[int32]CommittedOffset
	ByID   map[[16]byte]map[int32]CommittedOffset
}

// Claimed reports whether any partition is [CommittedOffset.Claimed].
func (c *GroupCommits) Claimed() bool {
	for _, partitions := range slices.AppendSeq(slices.Collect(maps.Values(c.ByName)), maps.Values(c.ByID)) {
		for _, commit := range partitions {
			if commit.Claimed {
				return true
			}
		}
	}
	return false
}

func (c *GroupCommits) topic(name string, id [16]byte) map[int32]CommittedOffset {
	if name == "" {
		of := c.ByID[id]
		if of == nil {
			of = map[int32]CommittedOffset{}
			c.ByID[id] = of
		}
		return of
	}
	of := c.ByName[name]
	if of == nil {
		of = map[int32]CommittedOffset{}
		c.ByName[name] = of
	}
	return of
}

func newGroupCommits() *GroupCommits {
	return &GroupCommits{ByName: map[string]map[int32]CommittedOffset{}, ByID: map[[16]byte]map[int32]CommittedOffset{}}
}

// Commits returns the committed offsets of each group. Requests are batched by coordinator
// (KIP-709); brokers before Kafka 3.0 need one request per group.
func (cluster *Cluster) Commits(ctx context.Context, groups []string, at map[string]int32) map[string]GroupResult[*GroupCommits] {
	return Coordinators(ctx, cluster, groups, at, func(ctx context.Context, node int32, batch []string) (map[string]GroupResult[*GroupCommits], error) {
		results := make(map[string]GroupResult[*GroupCommits], len(batch))
		for len(batch) > 0 {
			resp, err := One[*kmsg.OffsetFetchResponse](ctx, cluster, node, CommitsRequest(batch))
			if err != nil {
				return results, err
			}
			batch = ReadCommits(resp, batch, results)
		}
		return results, nil
	})
}

// CommitsRequest builds an OffsetFetch request for all offsets of the groups. Before v8 (Kafka
// 3.0), brokers read only the first group.
func CommitsRequest(groups []string) *kmsg.OffsetFetchRequest {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = groups[0]
	for _, group := range groups {
		of := kmsg.NewOffsetFetchRequestGroup()
		of.Group = group
		req.Groups = append(req.Groups, of)
	}
	return req
}

// ReadCommits stores the response to a CommitsRequest in results. It returns the groups that still
// have to be requested, because brokers before v8 handle only the first.
func ReadCommits(resp *kmsg.OffsetFetchResponse, groups []string, results map[string]GroupResult[*GroupCommits]) []string {
	if resp.Version < 8 {
		results[groups[0]] = commitsOfOne(resp)
		return groups[1:]
	}
	for i := range resp.Groups {
		g := &resp.Groups[i]
		commits := newGroupCommits()
		for _, t := range g.Topics {
			of := commits.topic(t.Topic, t.TopicID)
			for _, p := range t.Partitions {
				of[p.Partition] = committedOffset(p.Offset, p.Metadata, p.ErrorCode)
			}
		}
		results[g.Group] = GroupResult[*GroupCommits]{commits, kerr.ErrorForCode(g.ErrorCode)}
	}
	return nil
}

func commitsOfOne(resp *kmsg.OffsetFetchResponse) GroupResult[*GroupCommits] {
	commits := newGroupCommits()
	err := kerr.ErrorForCode(resp.ErrorCode)
	for _, t := range resp.Topics {
		of := commits.topic(t.Topic, [16]byte{})
		for _, p := range t.Partitions {
			of[p.Partition] = committedOffset(p.Offset, p.Metadata, p.ErrorCode)
			if err == nil && resp.Version < 2 {
				err = kerr.ErrorForCode(p.ErrorCode) // v0 and v1 have no group-level error
			}
		}
	}
	return GroupResult[*GroupCommits]{commits, err}
}

// ShareStarts returns the start offset of share groups in each partition (KIP-932), and their
// lag if the broker returns it (KIP-1226).
func (cluster *Cluster) ShareStarts(ctx context.Context, groups []string, at map[string]int32) map[string]GroupResult[*GroupCommits] {
	return Coordinators(ctx, cluster, groups, at, func(ctx context.Context, node int32, batch []string) (map[string]GroupResult[*GroupCommits], error) {
		req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, group := range batch {
			of := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
			of.GroupID, of.Topics = group, nil
			req.Groups = append(req.Groups, of)
		}
		resp, err := One[*kmsg.DescribeShareGroupOffsetsResponse](ctx, cluster, node, req)
		if err = cluster.UnsupportedAs(ctx, node, req.Key(), err); err != nil {
			return nil, err
		}
		results := make(map[string]GroupResult[*GroupCommits], len(batch))
		for i := range resp.Groups {
			g := &resp.Groups[i]
			commits := newGroupCommits()
			for _, t := range g.Topics {
				of := commits.topic(t.Topic, t.TopicID)
				for _, p := range t.Partitions {
					of[p.Partition] = CommittedOffset{Offset: p.StartOffset, Lag: p.Lag, Err: kerr.ErrorForCode(p.ErrorCode)}
				}
			}
			results[g.GroupID] = GroupResult[*GroupCommits]{commits, kerr.ErrorForCode(g.ErrorCode)}
		}
		return results, nil
	})
}

// BatchedOffsetFetch caps OffsetFetch at v9, the last version that identifies topics by name.
type BatchedOffsetFetch struct{ *kmsg.OffsetFetchRequest }

// MaxVersion implements [kmsg.Request].
func (BatchedOffsetFetch) MaxVersion() int16 { return 9 }
