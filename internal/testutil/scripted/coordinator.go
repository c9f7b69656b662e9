package scripted

import (
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/xtime"
)

// Partitions is the partition count of every topic of a Coordinator.
const Partitions = 4

// Lost is the delay of a response that never arrives.
const Lost = 1000 * time.Hour

// maxRequests limits the requests of each type. A loop that never waits would otherwise stop the virtual clock.
const maxRequests = 1000

// A Coordinator is a broker with a classic group of one member, which it names m1, then m2 and so on. By default
// it elects that member in every rebalance, and never evicts it. A request arrives at the moment it is sent, which
// is the worst case for a lease.
type Coordinator struct {
	t testing.TB

	mu         sync.Mutex
	members    int
	generation int32
	edits      map[kmsg.Key]func(kmsg.Request, kmsg.Response)
	replies    map[kmsg.Key][]Reply
	arrivals   map[kmsg.Key][]time.Time
}

// A Reply modifies a response. The zero value changes nothing.
type Reply struct {
	Err   *kerr.Error
	Delay time.Duration
}

// NewCoordinator returns a coordinator that serves until the test ends.
func NewCoordinator(t testing.TB) *Coordinator {
	return &Coordinator{
		t:        t,
		edits:    map[kmsg.Key]func(kmsg.Request, kmsg.Response){},
		replies:  map[kmsg.Key][]Reply{},
		arrivals: map[kmsg.Key][]time.Time{},
	}
}

// Options connect a client. Its exempt requests always get the default response, and are not recorded.
func (c *Coordinator) Options(exempt ...kmsg.Key) []kgo.Opt {
	return Brokers{Count: 1, Respond: func(_ int32, req kmsg.Request) kmsg.Response {
		resp := c.defaultResponse(req)
		if !slices.Contains(exempt, kmsg.Key(req.Key())) {
			c.applyScript(req, resp)
		}
		return resp
	}}.Options(c.t)
}

// Reply sets the replies to the next requests of a type. The last one repeats, and none restores the default.
func (c *Coordinator) Reply(key kmsg.Key, replies ...Reply) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replies[key] = replies
}

// Edit passes all further responses of a type to edit, in place of any earlier function.
func Edit[Req kmsg.Request, Resp kmsg.Response](c *Coordinator, edit func(Req, Resp)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var zero Req
	c.edits[kmsg.Key(zero.Key())] = func(req kmsg.Request, resp kmsg.Response) { edit(req.(Req), resp.(Resp)) }
}

// Arrivals returns when the requests of a type arrived.
func (c *Coordinator) Arrivals(key kmsg.Key) []time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.arrivals[key])
}

func (c *Coordinator) applyScript(req kmsg.Request, resp kmsg.Response) {
	key := kmsg.Key(req.Key())
	c.mu.Lock()
	c.arrivals[key] = append(c.arrivals[key], time.Now())
	edit := c.edits[key]
	var reply Reply
	if len(c.replies[key]) > 0 {
		reply = c.replies[key][0]
	}
	if len(c.replies[key]) > 1 {
		c.replies[key] = c.replies[key][1:]
	}
	if len(c.arrivals[key]) > maxRequests {
		c.t.Errorf("got more than %d %s requests, want no endless loop", maxRequests, key.Name())
		reply.Delay = Lost
	}
	c.mu.Unlock()

	if edit != nil {
		edit(req, resp)
	}
	if reply.Err != nil {
		setError(resp, reply.Err.Code)
	}
	xtime.Sleep(c.t.Context(), reply.Delay)
}

func setError(resp kmsg.Response, code int16) {
	switch resp := resp.(type) {
	case *kmsg.OffsetFetchResponse:
		resp.Groups[0].ErrorCode = code
	case *kmsg.DescribeGroupsResponse:
		resp.Groups[0].ErrorCode = code
	default:
		reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").SetInt(int64(code))
	}
}

func (c *Coordinator) defaultResponse(req kmsg.Request) kmsg.Response {
	c.mu.Lock()
	defer c.mu.Unlock()
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		resp.ApiKeys = APIKeys()
	case *kmsg.MetadataResponse:
		describeTopics(req.(*kmsg.MetadataRequest), resp)
	case *kmsg.FindCoordinatorResponse:
		for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			resp.Coordinators = append(resp.Coordinators, Found(key, 0))
		}
	case *kmsg.JoinGroupResponse:
		c.joinLocked(req.(*kmsg.JoinGroupRequest), resp)
	case *kmsg.SyncGroupResponse:
		req := req.(*kmsg.SyncGroupRequest)
		for _, a := range req.GroupAssignment {
			if a.MemberID == req.MemberID {
				resp.MemberAssignment = a.MemberAssignment
			}
		}
	case *kmsg.HeartbeatResponse:
		if req.(*kmsg.HeartbeatRequest).Generation > c.generation {
			resp.ErrorCode = kerr.IllegalGeneration.Code
		}
	case *kmsg.OffsetFetchResponse:
		for _, group := range req.(*kmsg.OffsetFetchRequest).Groups {
			resp.Groups = append(resp.Groups, zeroOffsets(group))
		}
	case *kmsg.DescribeGroupsResponse:
		resp.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: req.(*kmsg.DescribeGroupsRequest).Groups[0], State: "Stable"}}
	}
	return resp
}

func (c *Coordinator) joinLocked(req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
	resp.MemberID = req.MemberID
	if req.MemberID == "" {
		c.members++
		resp.MemberID = fmt.Sprint("m", c.members)
	}
	c.generation++
	resp.Generation = c.generation
	resp.LeaderID = resp.MemberID
	resp.Protocol = &req.Protocols[0].Name
	resp.Members = []kmsg.JoinGroupResponseMember{{MemberID: resp.MemberID, InstanceID: req.InstanceID, ProtocolMetadata: req.Protocols[0].Metadata}}
}

func describeTopics(req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	resp.Brokers = append(resp.Brokers, Broker(0))
	for _, requested := range req.Topics {
		topic := kmsg.MetadataResponseTopic{Topic: requested.Topic}
		for n := range int32(Partitions) {
			topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: n, Replicas: []int32{0}, ISR: []int32{0}})
		}
		resp.Topics = append(resp.Topics, topic)
	}
}

func zeroOffsets(req kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
	group := kmsg.OffsetFetchResponseGroup{Group: req.Group}
	for _, requested := range req.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: requested.Topic}
		for _, n := range requested.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{Partition: n, LeaderEpoch: -1})
		}
		group.Topics = append(group.Topics, topic)
	}
	return group
}
