package cluster

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
)

// controllerAddress returns the address of a node's controller listener.
func controllerAddress(id int32) string {
	return fmt.Sprintf("%s:%d", nodeName(id), controllerPort)
}

// dynamicQuorumConfig replaces the static voters with bootstrap servers.
func dynamicQuorumConfig(id int32, ids []int32, properties map[string]string) {
	var servers []string
	for _, voter := range ids {
		servers = append(servers, controllerAddress(voter))
	}
	delete(properties, "controller.quorum.voters")
	properties["controller.quorum.bootstrap.servers"] = strings.Join(servers, ",")
	properties["advertised.listeners"] += ",CONTROLLER://" + controllerAddress(id)
}

// separateRoles turns a combined node into a broker or a dedicated controller.
func (c *config) separateRoles(id int32, properties map[string]string) {
	isController := c.isControllerOnly(id)
	properties["process.roles"] = "broker"
	if isController {
		properties["process.roles"] = "controller"
		delete(properties, "broker.rack")
	}
	for _, key := range []string{"listeners", "advertised.listeners"} {
		listeners := slices.DeleteFunc(strings.Split(properties[key], ","), func(listener string) bool {
			return strings.HasPrefix(listener, "CONTROLLER:") != isController
		})
		properties[key] = strings.Join(listeners, ",")
	}
}

// formatArguments returns a node's extra arguments of kafka-storage.sh.
func (c *config) formatArguments(clusterID string, node int32) string {
	if !c.dynamicQuorum || !slices.Contains(c.voters(), node) {
		return ""
	}
	var voters []string
	for _, id := range c.voters() {
		voters = append(voters, fmt.Sprintf("%d@%s:%s", id, controllerAddress(id), directoryID(clusterID, id)))
	}
	return "--initial-controllers " + strings.Join(voters, ",")
}

// directoryID derives the ID of a node's data directory, which all nodes must know in advance.
func directoryID(clusterID string, id int32) string {
	hash := sha256.Sum256(fmt.Appendf(nil, "%s %d", clusterID, id))
	hash[0] &= 0x7f // a leading dash would be parsed as an option
	return base64.RawURLEncoding.EncodeToString(hash[:16])
}
