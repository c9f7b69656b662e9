package retry

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	day    = 24 * time.Hour
	first  = "t-g-retry-10000"
	second = "t-g-retry-60000"
)

// twoDelays returns the config of group g, which consumes topic t and retries in first and second.
func twoDelays() *Config {
	return &Config{Group: "g", Topics: []string{"t"}, Delays: []time.Duration{10 * time.Second, time.Minute}, ReplayTopic: "g.replay", DeadLetterTopic: "dead"}
}

func wantStrings(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestSubscription(t *testing.T) {
	delays := []time.Duration{time.Second, time.Second, time.Minute}
	for want, c := range map[string]Config{
		"t":                                {Topics: []string{"t"}},
		"t t-g-retry-1000 t-g-retry-60000": {Topics: []string{"t"}, Delays: delays},
		"t u t.r-1000 u.r-1000":            {Topics: []string{"t", "u"}, Delays: delays[:1], Suffix: ".r"},
		"t g.replay":                       {Topics: []string{"t"}, ReplayTopic: "g.replay"},
		`^t$ ^g\.replay$`:                  {Topics: []string{"^t$"}, ReplayTopic: "g.replay", Patterns: true},
		// Retry and replay topics that the user lists get no retry topics of their own.
		"t t-g-retry-1000 g.replay": {Topics: []string{"t", "t-g-retry-1000", "g.replay"}, Delays: delays[:1], ReplayTopic: "g.replay"},
	} {
		c.Group = "g"
		wantStrings(t, "subscription", c.Subscription(), strings.Fields(want)...)
	}
}

// Spring Kafka's names may have an index, or nothing, in place of the delay. No record there may be due early.
func TestTheDelayOfATopic(t *testing.T) {
	own := twoDelays()
	spring := twoDelays()
	long := twoDelays()
	none := twoDelays()
	long.Suffix, long.Delays = "-retry", []time.Duration{2 * day}
	spring.Suffix, none.Delays = "-retry", nil
	for _, c := range []struct {
		cfg   *Config
		topic string
		want  time.Duration
	}{
		{own, first, 10 * time.Second},
		{own, "t-g-retry-5000", 5 * time.Second}, // no longer configured
		{own, "t-g-retry-999999999999", 30 * day},
		{own, "t", 0},
		{own, "u-g-retry-10000", 0},
		{own, "t-other-retry-10000", 0},
		{none, first, 0},
		{spring, "t-retry-10000", 10 * time.Second},
		{spring, "t-retry-10000-1", 10 * time.Second},
		{spring, "t-retry", time.Minute},
		{spring, "t-retry-0", time.Minute},
		{spring, "t-retry-1", time.Minute},
		{spring, "t-retry-120000", 2 * time.Minute},
		{spring, "t-retry-x", 0},
		{long, "t-retry-0", 2 * day},
	} {
		if got := c.cfg.Delay(c.topic); got != c.want {
			t.Errorf("%s with the delays %v: got %s, want %s", c.topic, c.cfg.Delays, got, c.want)
		}
	}
}

func TestCheck(t *testing.T) {
	delays := func(d ...time.Duration) func(*Config) { return func(c *Config) { c.Delays = d } }
	nameOfLength := func(n int) func(*Config) {
		return func(c *Config) { c.Group = strings.Repeat("g", n-len("t--retry-10000")) }
	}
	var many []time.Duration // enough for two with the same hash
	for n := range time.Duration(1000) {
		many = append(many, (n+1)*time.Second)
	}
	for name, c := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"valid delays":            {delays(time.Millisecond, time.Millisecond, 30*day), ""},
		"no delay":                {delays(0), "invalid delay 0s"},
		"fraction":                {delays(1500 * time.Microsecond), "invalid delay 1.5ms"},
		"too long":                {delays(30*day + time.Millisecond), "up to 720h"},
		"indistinguishable":       {delays(many...), "the same record partition numbers"},
		"suffix":                  {func(c *Config) { c.Suffix = "-retry" }, ""},
		"suffix without delays":   {func(c *Config) { c.Suffix, c.Delays = "-retry", nil }, "has no effect"},
		"patterns":                {func(c *Config) { c.Patterns = true }, "kgo.ConsumeRegex"},
		"patterns without delays": {func(c *Config) { c.Patterns, c.Delays = true, nil }, ""},
		"longest name":            {nameOfLength(249), ""},
		"name too long":           {nameOfLength(250), "invalid retry topic name"},
		"invalid character":       {func(c *Config) { c.Group = "a group" }, "invalid retry topic name"},
		"dead-letter topic":       {func(c *Config) { c.DeadLetterTopic = second }, "also the name of a retry topic"},
		"replay topic":            {func(c *Config) { c.ReplayTopic = second }, "also the name of a retry topic"},
	} {
		cfg := twoDelays()
		c.change(cfg)
		errs := cfg.Check()
		wrongText := len(errs) > 0 && !strings.Contains(errs[0].Error(), c.want)
		if len(errs) == 0 != (c.want == "") || wrongText {
			t.Errorf("%s: got %v, want %q", name, errs, c.want)
		}
	}
}

func TestSourceRecognizesTheRetryTopicsOfOtherMembers(t *testing.T) {
	c := Config{Group: "g", Topics: []string{"own"}, Delays: []time.Duration{time.Second}}
	for name, want := range map[string]string{"own-g-retry-1000": "own", "other-g-retry-5": "other", "own": "", "own-h-retry-1000": "", "own-g-retry-x": ""} {
		if got := c.Source(name); got != want {
			t.Errorf("got the source %q for %s, want %q", got, name, want)
		}
	}
}
