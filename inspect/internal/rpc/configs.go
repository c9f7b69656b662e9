package rpc

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/problem"
)

const (
	MinISRName = "min.insync.replicas"
	// configBatch is the number of topics per DescribeConfigs request.
	configBatch = 1000
)

// TopicConfigs holds selected effective topic settings, as reported by one broker.
type TopicConfigs struct {
	names   []string
	values  map[string]map[string]string // by topic and name
	reasons *problem.Reasons             // why a topic has no values
}

// TopicConfigs reads the named configuration values of topics by DescribeConfigs.
func (cluster *Cluster) TopicConfigs(ctx context.Context, topics []string, names ...string) TopicConfigs {
	configs := TopicConfigs{names: names, values: make(map[string]map[string]string, len(topics)), reasons: problem.NewReasons()}
	for batch := range slices.Chunk(topics, configBatch) {
		cluster.readConfigs(ctx, batch, configs)
	}
	return configs
}

func (cluster *Cluster) readConfigs(ctx context.Context, topics []string, configs TopicConfigs) {
	resp, err := Any[*kmsg.DescribeConfigsResponse](ctx, cluster, func() kmsg.Request {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range topics {
			resource := kmsg.NewDescribeConfigsRequestResource()
			resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, topic
			resource.ConfigNames = configs.names
			req.Resources = append(req.Resources, resource)
		}
		return req
	})
	failed := map[string]error{}
	if err == nil {
		for i := range resp.Resources {
			resource := &resp.Resources[i]
			values, err := configs.from(resource)
			if err != nil {
				failed[resource.ResourceName] = err
			} else {
				configs.values[resource.ResourceName] = values
			}
		}
		err = ErrOmitted
	}
	for _, topic := range topics {
		if configs.values[topic] != nil {
			continue
		}
		if failed[topic] == nil {
			failed[topic] = err
		}
		configs.reasons.Add(topic, failed[topic])
	}
}

// from extracts the requested settings, and returns an error if one is invalid. Kafka-compatible
// servers may omit some.
func (c TopicConfigs) from(resource *kmsg.DescribeConfigsResponseResource) (map[string]string, error) {
	if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
		return nil, err
	}
	values := make(map[string]string, len(c.names))
	for _, name := range c.names {
		for _, config := range resource.Configs {
			if config.Name != name || config.Value == nil {
				continue
			}
			if _, err := strconv.ParseInt(*config.Value, 10, 32); err != nil && name == MinISRName {
				return nil, fmt.Errorf("the broker returned the invalid value %.20q", *config.Value)
			}
			values[name] = *config.Value
		}
	}
	if len(values) == 0 {
		return nil, ErrOmitted
	}
	return values, nil
}

// Value returns a topic's setting, and whether it is known.
func (c TopicConfigs) Value(topic, name string) (string, bool) {
	value, ok := c.values[topic][name]
	return value, ok
}

// Number is like Value for a numeric setting.
func (c TopicConfigs) Number(topic, name string) (int32, bool) {
	value, ok := c.Value(topic, name)
	if !ok {
		return 0, false
	}
	number, err := strconv.ParseInt(value, 10, 32)
	return int32(number), err == nil
}

// Problems returns one problem for each distinct reason that settings are missing. so states the
// consequence, as a clause that begins with "so".
func (c TopicConfigs) Problems(so string) []problem.Problem {
	return c.reasons.Problems(func(err error, which, target string) problem.Problem {
		return problem.From(err, target, fmt.Sprintf("read %s of %s, %s", strings.Join(c.names, " and "), which, so), "DESCRIBE_CONFIGS on each such topic")
	})
}
