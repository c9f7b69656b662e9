package act_test

import (
	"maps"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
)

func TestOffsetFileFormsGiveTheSameOffsets(t *testing.T) {
	want := map[predict.TopicPartition]int64{inOrders(0): 7, inOrders(1): 1500}
	for name, text := range map[string]string{
		"Kafka's export":          "\"orders\",0,7\norders,1,1500\n",
		"whitespace and comments": "# after the incident\n\norders 0 7 #poison, again\n orders\t\t1  1500 \n",
		"several groups":          "a;b,orders,0,1\nworkers ,orders,0,7\nworkers, orders, 1, 1500\n",
		"a header":                "topic,partition,offset\norders,0,7\ntopic,partition,offset\norders,1,1500\n",
		"semicolons":              "sep=;\nTopic;Partition;Offset\norders;0;7\n;;\norders;1;1500,00\n",
		"trailing separators":     "orders,0,7\norders,1,1500,,\n",
		"an empty first column":   ",orders,0,7\n,orders,1,1500\n",
		"other columns":           ",Offset,Topic,Partition,Note\n1,7,orders,0,\"a, b\"\n2,1500,orders,1\n",
		"quoted line breaks":      "topic;partition;offset;note\r\norders;0;7;\"a, \"\"b\"\"\r\n\r\norders;2;9\r\n# c\"\r\norders;1;1500\r\n",
		"a line break first":      "\"the\nnote\",topic,partition,offset\n\"\na\",orders,0,7\n,orders,1,1500\n",
		"quotes in comments":      "# a,\"b\norders 0 7 # 5\" disk\norders 1 1500 # 3\" disk\n",
		"tabs":                    "consumer group\ttopic\tpartition\toffset\nworkers\torders\t0\t7\nthe others\torders\t0\t-\nworkers\torders\t1\t1500\n",
		"Kafka's dry run":         "\nGROUP    TOPIC   PARTITION  NEW-OFFSET\nworkers  orders  0          7\nworkers  orders  1          1500\n",
	} {
		if got, err := act.ReadOffsets(strings.NewReader(text), "workers"); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, want)
		}
	}
}

func TestInvalidOffsetFiles(t *testing.T) {
	for text, want := range map[string]string{
		"others,orders,0,1\n":                                   `none for "workers"`,
		"# later\n":                                             "there are no offsets",
		"orders,0,7\norders,1\n":                                "line 2 has 2 values",
		"orders,0,7\norders,1,1,500\n":                          "line 2 has 4 values, but line 1 has 3",
		"orders 0 1 500\norders,1,7\n":                          "line 2 has 3 values, but line 1 has 4",
		"workers,orders,0,7\norders,1,1500,\n":                  "line 2 has 3 values",
		"workers,orders,0,7\norders,1,1500,remark\n":            `line 2 has the invalid offset "remark"`,
		"topic,partition,offset\norders,1,1,500\n":              "line 2 has 4 values",
		"topic,partition,offset\norders,1,\n":                   `line 2 has the invalid offset ""`,
		"topic,partition,offset\n,1,5\n":                        "line 2 has no topic",
		"orders;1;1,500\n":                                      "thousands separators",
		"orders,1,1.23457E+11\n":                                "lost digits",
		"Thema;Partition;Offset\n":                              "a header must name the columns",
		"TOPIC PARTITION COMMITTED TO\n":                        `two offset columns, "COMMITTED" and "TO"`,
		"topic,partition,lag\n":                                 "without an offset column",
		"orders,0,-1\n":                                         `line 1 has the invalid offset "-1"`,
		"orders,0,9223372036854775808\n":                        "out of range",
		"\"orders,0,7\n":                                        "line 1 is not CSV",
		"topic,partition,offset,note\na,0,7,\"\n\"\na,0,8\n":    "line 4 repeats a-0",
		"topic,partition,offset,note\na,0,7,\"b\na,1,8,\"c\"\n": "line 2 is not CSV",
		"a,0,\"7" + strings.Repeat("\n", 1<<16) + "\"\n":        "line 1 is not CSV",
		"orders,0,7\norders,0,8\n":                              "line 2 repeats orders-0",
		"orders,0,7\n" + strings.Repeat("x", 1<<16) + "\n":      "line 2 is longer than 64 KiB",
	} {
		if got, err := act.ReadOffsets(strings.NewReader(text), "workers"); got != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: got %v, %v, want an error with %q", text, got, err, want)
		}
	}
}

func FuzzReadOffsets(f *testing.F) {
	f.Add("topic;partition;offset;note\norders;0;7\n")
	f.Add("topic,partition,offset,note\norders,0,7,\"a\nb\"\n")
	f.Add("workers,orders,0,7,#\n,\t,#")
	f.Fuzz(func(t *testing.T, text string) {
		offsets, err := act.ReadOffsets(strings.NewReader(text), "workers")
		if (err == nil) != (len(offsets) > 0) {
			t.Errorf("got %v, %v, want either offsets or an error", offsets, err)
		}
	})
}

func TestOffsetFileLineEndings(t *testing.T) {
	for _, ending := range []string{"\n", "\r\n", "\r"} {
		text := strings.ReplaceAll("# exported\norders,0,15\norders,1,7\n", "\n", ending)
		got, err := act.ReadOffsets(iotest.OneByteReader(strings.NewReader(text)), "workers")
		if err != nil || len(got) != 2 || got[inOrders(0)] != 15 || got[inOrders(1)] != 7 {
			t.Errorf("%q: got %v and %v, want the offsets 15 and 7", ending, got, err)
		}
	}
}
