package problem

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/groupkit/groupkit/internal/exchange"
)

// Code says what kind of [Problem] it is, for programs. A Kafka error that has
// no code below is given under Kafka's own name, such as
// "COORDINATOR_LOAD_IN_PROGRESS".
type Code string

const (
	// Unreachable: no broker, or not the broker needed, could be talked to.
	Unreachable Code = "BROKER_UNREACHABLE"
	// Timeout: the time given, or a step's share of it, was over.
	Timeout Code = "TIMEOUT"
	// Canceled: the context was canceled.
	Canceled Code = "CANCELED"
	// RequestFailed: the exchange failed in another way, such as an answer
	// that does not parse.
	RequestFailed Code = "REQUEST_FAILED"
	// NotAuthorized: an ACL is missing; the message names it.
	NotAuthorized Code = "NOT_AUTHORIZED"
	// Unsupported: the brokers do not know the request that it takes.
	Unsupported Code = "UNSUPPORTED"
	// InvalidName: an argument cannot be the name of anything in Kafka.
	InvalidName Code = "INVALID_NAME"
	// GroupNotFound: there is no such group.
	GroupNotFound Code = "GROUP_NOT_FOUND"
	// TopicNotFound: there is no such topic, or its existence is hidden
	// because DESCRIBE on it is missing and the broker chose to hide it.
	TopicNotFound Code = "TOPIC_NOT_FOUND"
	// NodeNotFound: there is no such broker, voter or rack.
	NodeNotFound Code = "NODE_NOT_FOUND"
	// Reassigning: replicas of partitions are being added or removed.
	Reassigning Code = "REASSIGNING"
	// NoEffect: a node is to go down and is down, or to come back and is up.
	NoEffect Code = "NO_EFFECT"
	// OffsetsTopicAbsent: __consumer_offsets does not exist yet, so no
	// group has a coordinator so far.
	OffsetsTopicAbsent Code = "OFFSETS_TOPIC_ABSENT"
	// OffsetsTopicConcealed: the brokers show no __consumer_offsets, but it may exist:
	// they list groups, or refuse to. A service hides it, or keeps groups elsewhere.
	OffsetsTopicConcealed Code = "OFFSETS_TOPIC_CONCEALED"
	// StateTopicAbsent: __transaction_state or __share_group_state does not
	// exist yet, so no transactional id, or no share group, has a coordinator so
	// far.
	StateTopicAbsent Code = "STATE_TOPIC_ABSENT"
	// CoordinatorMismatch: the brokers name another coordinator than the
	// leader of the group's offsets partition, or disagree with each other.
	CoordinatorMismatch Code = "COORDINATOR_MISMATCH"
	// StateTopicResized: partitions were added to __consumer_offsets, __transaction_state or
	// __share_group_state, and brokers still hash names with the former partition count.
	StateTopicResized Code = "STATE_TOPIC_RESIZED"
	// UnderMinISR: a coordinator cannot write, because its partition has fewer in-sync replicas
	// than min.insync.replicas.
	UnderMinISR Code = "UNDER_MIN_ISR"
	// NoController: the cluster has no active controller, or it did not respond in time, so
	// metadata may be stale.
	NoController Code = "NO_CONTROLLER"
	// NotResponding: metadata lists a broker as alive, but it does not respond.
	NotResponding Code = "BROKER_NOT_RESPONDING"
	// NoLeader: there is no leader at present.
	NoLeader Code = "LEADER_NOT_AVAILABLE"
	// Migrating: the cluster migrates, or migrated, from ZooKeeper to KRaft.
	Migrating Code = "MIGRATING_TO_KRAFT"
	// Rebalancing: the group is between two generations.
	Rebalancing Code = "GROUP_REBALANCING"
	// RecordNotFound: the group's record was not found in as much of
	// __consumer_offsets as may be read.
	RecordNotFound Code = "GROUP_RECORD_NOT_FOUND"
	// RecordUnreadable: the group's record, or the log around it, does not
	// decode.
	RecordUnreadable Code = "GROUP_RECORD_UNREADABLE"
	// RecordStale: the group's record tells of a leader who is no longer
	// a member.
	RecordStale Code = "GROUP_RECORD_STALE"
	// LogTruncated: the budget ended before all was read that was asked for.
	LogTruncated Code = "LOG_TRUNCATED"
	// CommittedBeforeStart: records were deleted before the group consumed
	// them.
	CommittedBeforeStart Code = "COMMITTED_BEFORE_START"
	// CommittedBeyondEnd: the group committed an offset that the log has not
	// reached.
	CommittedBeyondEnd Code = "COMMITTED_BEYOND_END"
	// MemberUnreadable: what a member sent about itself does not decode.
	MemberUnreadable Code = "MEMBER_UNREADABLE"
	// ElectionUnclear: what the members of an election were told does not say who
	// leads it.
	ElectionUnclear Code = "ELECTION_UNCLEAR"
	// SubscribedByPattern: a member subscribes by a regular expression
	// that the broker resolves, so its topics are not told.
	SubscribedByPattern Code = "SUBSCRIBED_BY_PATTERN"
	// EventsSkipped: a file of what members say has lines that cannot be read, or none
	// about the group.
	EventsSkipped Code = "EVENTS_SKIPPED"
)

// Problem is one thing that could not be found out, or that makes an answer
// doubtful. It is an error, so errors.AsType[inspect.Problem] finds it.
type Problem struct {
	Code Code `json:"code"`
	// Target is what it is about: the name of a group or topic, a partition as
	// "topic-3", a broker as "broker 3", or "cluster".
	Target string `json:"target"`
	// Message is one sentence that names what is wrong and, where there is
	// something to do, what.
	Message string `json:"message"`
	// Cause is the error behind it, nil if there is none.
	Cause error `json:"-"`
}

// Error returns the message.
func (p Problem) Error() string { return p.Message }

// Unwrap returns the cause, such as a *kerr.Error or a network error.
func (p Problem) Unwrap() error { return p.Cause }

// Cluster is the Target of a problem that is about the cluster as a whole.
const Cluster = "cluster"

// ErrControllerListener is the cause of an [Unreachable] problem if the seed addresses belong to
// KRaft controllers instead of brokers.
var ErrControllerListener = errors.New("the address is a KRaft controller's listener")

// BrokerError is why one broker did not answer.
type BrokerError struct {
	Node int32
	Err  error
}

// Error names the broker before the error.
func (e BrokerError) Error() string { return fmt.Sprintf("broker %d: %v", e.Node, e.Err) }

// Unwrap returns the error behind it.
func (e BrokerError) Unwrap() error { return e.Err }

// From names the kind of a failed request. doing completes "cannot …";
// acl is what that takes, such as "DESCRIBE on the group".
func From(err error, target, doing, acl string) Problem {
	p := Problem{Target: target, Cause: err}
	who := "the broker"
	if of, ok := errors.AsType[BrokerError](err); ok {
		who, err = fmt.Sprintf("broker %d", of.Node), of.Err
	}
	var network net.Error
	kafka, isKafka := errors.AsType[*kerr.Error](err)
	_, isFirstRead := errors.AsType[*kgo.ErrFirstReadEOF](err)
	late, isLate := errors.AsType[exchange.Late](err)
	switch {
	case isKafka && isAuthorization(kafka):
		p.Code = NotAuthorized
		p.Message = fmt.Sprintf("cannot %s: not authorized; it takes the ACL %s", doing, acl)
	case isKafka && kafka == kerr.UnsupportedVersion:
		p.Code = Unsupported
		p.Message = fmt.Sprintf("cannot %s: the broker does not support that request", doing)
	case isKafka:
		p.Code = Code(kafka.Message)
		p.Message = fmt.Sprintf("cannot %s: the broker answered %s (%s)", doing, kafka.Message, strings.TrimSuffix(kafka.Description, "."))
		if kafka.Retriable {
			p.Message += "; try again"
		}
	case isLate:
		p.Code = Timeout
		p.Message = fmt.Sprintf("cannot %s: %s could not be reached within the time given; check that it is up, and that its advertised address works from here (%v)", doing, who, late.Last)
	case errors.Is(err, context.DeadlineExceeded):
		p.Code = Timeout
		p.Message = fmt.Sprintf("cannot %s: no answer within the time given; give more time, or check that %s is up", doing, who)
	case errors.Is(err, context.Canceled):
		p.Code = Canceled
		p.Message = fmt.Sprintf("cannot %s: canceled", doing)
	case isReadTimeout(err):
		p.Code = Timeout
		p.Message = fmt.Sprintf("cannot %s: %s took the request and did not answer in time; check that it is up and not overloaded", doing, who)
	case isFirstRead:
		p.Code = Unreachable
		p.Message = fmt.Sprintf("cannot %s: %s closed the connection at once; check that it is up, and whether its advertised listener wants TLS or SASL", doing, who)
	case errors.As(err, &network), kgo.IsRetryableBrokerErr(err):
		p.Code = Unreachable
		p.Message = fmt.Sprintf("cannot %s: %s cannot be reached; check that it is up, and that its advertised address works from here (%v)", doing, who, err)
	case exchange.IsUnreadable(err):
		p.Code = RequestFailed
		p.Message = fmt.Sprintf("cannot %s: the answer of %s cannot be read (%v); check that it is a Kafka broker, and what is between", doing, who, err)
	default:
		p.Code = RequestFailed
		p.Message = fmt.Sprintf("cannot %s: %v", doing, err)
	}
	return p
}

// isReadTimeout says whether the client's own patience for an answer was over.
func isReadTimeout(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)
	return ok && network.Op == "read" && network.Timeout()
}

func isAuthorization(err *kerr.Error) bool {
	switch err {
	case kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed:
		return true
	}
	return false
}

// UnreachableCluster is the Problem of a cluster of which no broker answered.
func UnreachableCluster(client *kgo.Client, err error) Problem {
	seeds, _ := client.OptValue(kgo.SeedBrokers).([]string)
	where := strings.Join(seeds, ", ")
	p := Problem{Code: Unreachable, Target: Cluster, Cause: err}
	firstRead, isFirstRead := errors.AsType[*kgo.ErrFirstReadEOF](err)
	kafka, isKafka := errors.AsType[*kerr.Error](err)
	late, isLate := errors.AsType[exchange.Late](err)
	of, isAdvertised := errors.AsType[BrokerError](err)
	why := err // of a connection that was closed: at its first read, or with the request unread
	if isFirstRead {
		why = firstRead
	}
	switch {
	case errors.Is(err, context.Canceled):
		p.Code = Canceled
		p.Message = fmt.Sprintf("canceled before a broker answered at %s", where)
	case errors.Is(err, ErrControllerListener):
		p.Message = fmt.Sprintf("the listener at %s belongs to a KRaft controller, which does not serve clients; use the address of a broker (advertised.listeners) instead", where)
	case isLate:
		p.Message = fmt.Sprintf("no broker could be reached within the time given, although %s may answer; check the addresses that the brokers advertise (%v)", where, late.Last)
	case errors.Is(err, context.DeadlineExceeded):
		p.Message = fmt.Sprintf("no broker answered at %s within the time given; check the address, and whether the listener there wants TLS or SASL (%s)", where, speaks(client))
	case isKafka:
		p.Code = Code(kafka.Message)
		p.Message = fmt.Sprintf("the broker at %s refused: %s (%s)", where, kafka.Message, strings.TrimSuffix(kafka.Description, "."))
		switch kafka {
		case kerr.SaslAuthenticationFailed:
			p.Message += "; check the user and the password, or what else the client logs in with"
		case kerr.UnsupportedSaslMechanism:
			p.Message += "; log in with a mechanism that this listener has"
		case kerr.IllegalSaslState:
			p.Message += "; this listener seems to take no login, so connect without SASL or to another port"
		}
	case wantsTLS(err):
		p.Message = fmt.Sprintf("the listener at %s wants TLS, and this client connects without; turn TLS on (--tls, or security.protocol in a client configuration)", where)
	case hasOnlyCommonName(err):
		p.Message = fmt.Sprintf("the broker at %s has a certificate that names its host only as the Common Name, which Java accepts and this client does not; give it a certificate with a subject alternative name, or turn off the check of names (in a client configuration: ssl.endpoint.identification.algorithm=)", where)
	case isCertificate(err):
		p.Message = fmt.Sprintf("the broker at %s has a certificate that this client does not trust; check which authorities the client is told to trust, and that the address is one that the certificate is for (%v)", where, err)
	case isTLSAlert(err):
		p.Message = fmt.Sprintf("the broker at %s refused the TLS handshake; check the client's own certificate (%v)", where, err)
	case isFirstRead, errors.Is(err, syscall.ECONNRESET):
		p.Message = fmt.Sprintf("the broker at %s closed the connection at once; check whether its listener wants TLS or SASL (%s; %v)", where, speaks(client), why)
	case errors.Is(err, io.EOF) && logsIn(client):
		p.Message = fmt.Sprintf("the broker at %s closed the connection while the client logged in; check user, password and SASL mechanism (%v)", where, err)
	case isAdvertised && of.Node >= 0: // the client's own addresses have negative numbers
		p.Message = fmt.Sprintf("broker %d cannot be reached; check that it is up, and that its advertised address works from here (%v)", of.Node, of.Err)
	default:
		p.Message = fmt.Sprintf("no broker answered at %s; check the address, and that a Kafka broker listens there (%v)", where, err)
	}
	return p
}

// isCertificate says whether a broker's certificate was not accepted.
func isCertificate(err error) bool {
	_, verification := errors.AsType[*tls.CertificateVerificationError](err)
	_, authority := errors.AsType[x509.UnknownAuthorityError](err)
	_, host := errors.AsType[x509.HostnameError](err)
	_, invalid := errors.AsType[x509.CertificateInvalidError](err)
	return verification || authority || host || invalid
}

// hasOnlyCommonName reports whether a broker's certificate was refused because it has no subject
// alternative name. Java falls back to the Common Name, and Go has not since 1.15.
func hasOnlyCommonName(err error) bool {
	host, ok := errors.AsType[x509.HostnameError](err)
	return ok && host.Certificate.Subject.CommonName == host.Host && len(host.Certificate.DNSNames)+len(host.Certificate.IPAddresses) == 0
}

// wantsTLS reports whether a client without TLS was answered by a TLS alert. kgo has no type for
// that error.
func wantsTLS(err error) bool { return err != nil && strings.Contains(err.Error(), "tls alert record") }

// isTLSAlert says whether the other side ended the handshake.
func isTLSAlert(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)
	return ok && network.Op == "remote error"
}

func logsIn(client *kgo.Client) bool {
	mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
	return len(mechanisms) > 0
}

// speaks says what the client is set up to speak.
func speaks(client *kgo.Client) string {
	withTLS, _ := client.OptValue(kgo.DialTLS).(bool)
	how := "neither"
	switch {
	case withTLS && logsIn(client):
		how = "both"
	case withTLS:
		how = "TLS only"
	case logsIn(client):
		how = "SASL only"
	}
	return "this client is set up for " + how
}
