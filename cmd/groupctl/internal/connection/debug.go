package connection

import (
	"fmt"
	"io"
	"log"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
)

// requestLog implements --debug. It uses kgo's hooks rather than its logger, because hooks never see the
// contents of a request, and so cannot print a credential.
type requestLog struct{ out *log.Logger }

func newRequestLog(w io.Writer) requestLog {
	return requestLog{log.New(w, "groupctl: debug: ", log.Lmicroseconds|log.LUTC)}
}

// OnBrokerConnect implements [kgo.HookBrokerConnect].
func (l requestLog) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	l.print(broker, fmt.Sprintf("connect, %v", took.Round(time.Microsecond)), err)
}

// OnBrokerWrite implements [kgo.HookBrokerWrite].
func (l requestLog) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, size int, _, _ time.Duration, err error) {
	event := kmsg.NameForKey(key) + " request"
	if kmsg.Key(key) != kmsg.SASLAuthenticate { // its size reveals the length of a password
		event += fmt.Sprintf(", %d bytes", size)
	}
	l.print(broker, event, err)
}

// OnBrokerRead implements [kgo.HookBrokerRead].
func (l requestLog) OnBrokerRead(broker kgo.BrokerMetadata, key int16, size int, queued, reading time.Duration, err error) {
	took := (queued + reading).Round(time.Microsecond)
	l.print(broker, fmt.Sprintf("%s response, %d bytes, %v", kmsg.NameForKey(key), size, took), err)
}

func (l requestLog) print(broker kgo.BrokerMetadata, event string, err error) {
	name := "bootstrap"
	if broker.NodeID >= 0 {
		name = fmt.Sprint("broker ", broker.NodeID)
	}
	address := net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
	line := fmt.Sprintf("%s (%s): %s", name, address, event)
	if err != nil {
		line += ": " + err.Error()
	}
	l.out.Print(output.Printable(line))
}
