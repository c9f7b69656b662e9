package alerts

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
)

// compression is how much faster time passes for the alerting rules than for the broker.
const compression = 20

// recording holds one scrape per second of a running 'groupctl exporter'.
type recording struct {
	mu      sync.Mutex
	began   time.Time
	scrapes []map[string]float64 // values by series; nil for a missed second
}

// startRecording runs the exporter and scrapes it until the test ends.
func startRecording(t *testing.T, ctl harness.Groupctl, args ...string) *recording {
	t.Helper()
	exporter := exec.CommandContext(t.Context(), ctl.Path, append([]string{"-b", strings.Join(ctl.Cluster.Seeds(), ","), "exporter", "--listen", "127.0.0.1:0"}, args...)...)
	stderr, err := exporter.StderrPipe()
	if err == nil {
		err = exporter.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		running.Wait()
		_ = exporter.Wait() // it is killed
	})
	log := bufio.NewScanner(stderr)
	log.Scan()
	_, url, found := strings.Cut(log.Text(), "serving metrics at ")
	if !found {
		t.Fatalf("got %q from the exporter, want its address", log.Text())
	}
	running.Go(func() {
		for log.Scan() {
			t.Log("exporter:", log.Text())
		}
	})
	r := &recording{began: time.Now()}
	running.Go(func() {
		for second := 0; t.Context().Err() == nil; second = int(time.Since(r.began)/time.Second) + 1 {
			xtime.Sleep(t.Context(), time.Until(r.began.Add(time.Duration(second)*time.Second)))
			values, err := scrape(url)
			if err != nil {
				if t.Context().Err() == nil {
					t.Error(err)
				}
				return
			}
			r.mu.Lock()
			r.scrapes = append(append(r.scrapes, make([]map[string]float64, second-len(r.scrapes))...), values)
			r.mu.Unlock()
		}
	})
	return r
}

func scrape(url string) (map[string]float64, error) {
	resp, err := http.Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	values := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		at := strings.LastIndexByte(line, ' ')
		if values[line[:at]], err = strconv.ParseFloat(strings.TrimSpace(line[at:]), 64); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// await waits until a series has a wanted value in the latest scrape. An absent series counts as 0.
func (r *recording) await(t *testing.T, series, want string, ok func(float64) bool) {
	t.Helper()
	harness.Eventually(t, series+" is "+want, func() (bool, string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.scrapes) == 0 {
			return false, "no scrape"
		}
		value := r.scrapes[len(r.scrapes)-1][series]
		return ok(value), fmt.Sprint(value)
	})
}

// awaitRuleTime waits until the given time has passed for the rules.
func (r *recording) awaitRuleTime(t *testing.T, d time.Duration) {
	xtime.Sleep(t.Context(), d/compression)
}

// now returns the rules' time at the latest scrape.
func (r *recording) now() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Duration(len(r.scrapes)-1) * compression * time.Second
}

// expectation is a PromQL expression that must have samples at a time, or must have none.
type expectation struct {
	expr   string
	at     time.Duration
	exists bool
}

// check replays the recording through the shipped rules, unchanged. Only durations and timestamps
// are converted, to the rules' time.
func (r *recording) check(t *testing.T, expectations []expectation) {
	t.Helper()
	type series struct {
		Series string `json:"series"`
		Values string `json:"values"`
	}
	type sample struct {
		Labels string `json:"labels"`
		Value  int    `json:"value"`
	}
	type query struct {
		Expr    string   `json:"expr"`
		At      string   `json:"eval_time"`
		Samples []sample `json:"exp_samples"`
	}
	type test struct {
		Interval string   `json:"interval"`
		Input    []series `json:"input_series"`
		Queries  []query  `json:"promql_expr_test"`
	}
	replay := test{Interval: fmt.Sprint(compression, "s")}
	for name, values := range r.converted() {
		replay.Input = append(replay.Input, series{name, strings.Join(values, " ")})
	}
	for _, e := range expectations {
		q := query{Expr: e.expr, At: fmt.Sprint(int(e.at.Seconds()), "s"), Samples: []sample{}}
		if e.exists {
			q.Expr, q.Samples = "group("+e.expr+")", []sample{{"{}", 1}}
		}
		replay.Queries = append(replay.Queries, q)
	}
	rules, err := filepath.Abs("../../../monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(struct { // JSON is valid YAML
		Rules    []string `json:"rule_files"`
		Interval string   `json:"evaluation_interval"`
		Tests    []test   `json:"tests"`
	}{[]string{rules}, replay.Interval, []test{replay}})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "recording.yaml")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("../../../scripts/promtool.sh", "test", "rules", path).CombinedOutput(); err != nil {
		t.Errorf("promtool test rules: %v\n%s", err, out)
		slices.SortFunc(replay.Input, func(a, b series) int { return strings.Compare(a.Series, b.Series) })
		for _, s := range replay.Input {
			t.Log(s.Series, s.Values)
		}
	}
}

// converted returns the values of each series in promtool's notation.
func (r *recording) converted() map[string][]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[string][]string{}
	for _, scraped := range r.scrapes {
		for series := range scraped {
			all[series] = nil
		}
	}
	for series := range all {
		name, _, _ := strings.Cut(series, "{")
		for _, scraped := range r.scrapes {
			value, present := scraped[series]
			switch {
			case strings.HasSuffix(name, "_timestamp_seconds"):
				value = max(value-float64(r.began.Unix()), 0) * compression
			case strings.HasSuffix(name, "_seconds"):
				value *= compression
			}
			text := strconv.FormatFloat(value, 'f', 0, 64)
			if scraped == nil {
				text = "_"
			} else if !present {
				text = "stale"
			}
			all[series] = append(all[series], text)
		}
	}
	return all
}
