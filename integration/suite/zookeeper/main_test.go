// Package zookeeper tests clusters with ZooKeeper, and their migration to KRaft.
package zookeeper

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }
