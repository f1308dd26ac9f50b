package config

import "slices"

// mark says of the changes of some keys whether a reload applies them.
func mark(changes []Change, live bool, keys ...string) {
	for i, c := range changes {
		if slices.Contains(keys, c.Key) {
			changes[i].Live = live
		}
	}
}

// markPair lets a reload form and end a pair. In a fleet it forms only the one that the origin has started in, since
// fleet.pair makes the origin another node.
func markPair(changes []Change, old, new *Origin) {
	if old.Peer.On() != new.Peer.On() {
		sameNode := old.InFleet() == new.InFleet() && (!new.InFleet() || old.Fleet.Pair != "" && old.Fleet.Pair == new.Fleet.Pair)
		mark(changes, old.Peer.On() || sameNode, "peer.listen", "peer.origins", "peer.key_file")
	}
}

// markDatabase lets a reload change the URL of a fleet's database, and a node's address in the fleet. Only a restart enters or leaves a fleet.
func markDatabase(changes []Change, old, new *Origin) {
	mark(changes, old.InFleet() && new.InFleet(), "database", "database_file")
	mark(changes, old.InFleet() && new.InFleet() && old.Fleet.Listen == new.Fleet.Listen, "fleet.advertise")
}

// markCluster lets a reload make a lone edge a member of a cluster, unless it would join under a name, zone or weight that is about
// to change, or with a shield.
// Whether gossip is encrypted is decided when it starts, and it ends only with the process.
func markCluster(changes []Change, old, new *Cluster) {
	switch {
	case !old.On() && new.On():
		isOther := slices.ContainsFunc(changes, func(c Change) bool {
			return slices.Contains([]string{"name", "cluster.zone", "cluster.weight", "cluster.shield"}, c.Key)
		})
		mark(changes, !isOther && new.Shield == "", "cluster.secret_file", "cluster.join", "cluster.bind",
			"cluster.advertise", "cluster.peers", "cluster.advertise_peers", "cluster.ramp", "steering.public", "steering.ttl")
	case old.On() != new.On(), (old.Secret == "") != (new.Secret == ""):
		mark(changes, false, "cluster.secret_file", "cluster.join")
	case old.On() && old.Bind == new.Bind && old.Peers == new.Peers:
		mark(changes, true, "cluster.advertise", "cluster.advertise_peers")
	}
}
