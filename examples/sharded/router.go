package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
)

const (
	requestTimeout = 20 * time.Second // outlasts a rebalance
	attemptTimeout = 2 * time.Second
	retryDelay     = 250 * time.Millisecond
)

// A router forwards each request to the owner of its key.
type router struct {
	inspector  *inspect.Inspector
	partitions int
	owners     sync.Map // the last known address, by partition
	refreshing sync.Mutex
}

// ServeHTTP retries, because the cached owner may be stale: only a member itself knows what it owns.
func (rt *router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	partition := kgo.StickyKeyPartitioner(nil).ForTopic(*topic).Partition(kgo.KeyStringRecord(key, ""), rt.partitions)
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	for ctx.Err() == nil {
		if body, ok := rt.forward(ctx, int32(partition), key); ok {
			w.Write(body)
			return
		}
		rt.refresh(ctx)
		time.Sleep(retryDelay)
	}
	http.Error(w, "no member serves the key; try again later", http.StatusServiceUnavailable)
}

func (rt *router) forward(ctx context.Context, partition int32, key string) (body []byte, ok bool) {
	address, known := rt.owners.Load(partition)
	if !known {
		return nil, false
	}
	target := fmt.Sprintf("http://%s/shards/%d?key=%s", address, partition, url.QueryEscape(key))
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return nil, false
	}
	client := http.Client{Timeout: attemptTimeout}
	resp, err := client.Do(req)
	if err != nil {
		return nil, false
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	return body, err == nil && resp.StatusCode == http.StatusOK
}

// refresh reads the owners, at most once per retryDelay. Kafka reports none during a rebalance, so the old ones stay.
func (rt *router) refresh(ctx context.Context) {
	if !rt.refreshing.TryLock() {
		return
	}
	defer time.AfterFunc(retryDelay, rt.refreshing.Unlock)
	groups, err := rt.inspector.DescribeGroups(ctx, inspect.GroupDetails{}, *group)
	if err != nil || len(groups.Data) == 0 {
		log.Println("cannot describe the group:", err, groups.Errors)
		return
	}
	for _, m := range groups.Data[0].Members {
		if m.Traits != nil && len(m.Assigned) > 0 {
			for _, partition := range m.Assigned[0].Partitions { // of the only topic
				rt.owners.Store(partition, m.Traits.Labels["address"])
			}
		}
	}
}
