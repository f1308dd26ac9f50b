package membership

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
)

const (
	// pairName is the fleet.pair of the two origins that were a pair before the service had a database.
	pairName = "pair"
	// pairLingers is how long an origin keeps its link to one that has left, which hands its channels over meanwhile.
	pairLingers = 15 * time.Second
)

// derive makes the layer of the rest of the state. Its values are what encoding/json would read back.
func (s *state) derive(now time.Time) {
	s.Role = s.Self.Role
	s.Grown = s.Grown || s.View.Grown || !s.isFirst()
	if !s.isSuccessor() {
		s.Succession = nil
	}
	l := config.Layer{}
	if !s.isFirst() {
		s.addShared(l)
	}
	if s.Grown && s.Role != api.PartEncoder {
		s.addEdge(l)
	}
	if s.Grown && s.Role == api.PartOrigin {
		s.addOrigin(l, now)
	}
	if s.View.Database.URL != "" {
		s.addFleet(l)
	} else if s.Role == api.PartEncoder {
		s.addEncoder(l)
	}
	for _, prefix := range s.ByHand {
		maps.DeleteFunc(l, func(key string, _ any) bool { return strings.HasPrefix(key, prefix) })
	}
	s.Layer = l
}

// hasConfigOf reports whether two states have the same layer, and the same content in the files that it names.
func (s *state) hasConfigOf(other *state) bool {
	sameShared := s.isFirst() || maps.Equal(s.Shared.Files, other.Shared.Files)
	return reflect.DeepEqual(s.Membership, other.Membership) && sameShared && s.View.Database.URL == other.View.Database.URL
}

func (s *state) addShared(l config.Layer) {
	if s.Succession != nil { // its own file is above the layer, and can drop a key at a reload
		maps.Copy(l, s.Succession.Inherited)
	} else {
		maps.Copy(l, s.Shared.Keys)
	}
	sharesHost := func(o machine) bool {
		wasGone := o.State == api.MachineLeft && !o.Left.After(s.Self.Joined) // as this machine itself, before it joined again
		return o.Key != s.Self.Key && o.Address == s.Self.Address && !wasGone
	}
	if slices.ContainsFunc(s.View.Origins, sharesHost) {
		maps.DeleteFunc(l, func(key string, _ any) bool { return strings.HasPrefix(key, "ports.") }) // the origin has them
	}
}

func (s *state) addEdge(l config.Layer) {
	self := s.Self
	if !s.isFirst() { // the first edge runs already, and its name decides which keys it owns
		l["edge.name"] = self.Name
	}
	if s.PublicHost != "" {
		l["edge.steering.host"] = s.PublicHost
	}
	if s.Zone != "" {
		l["edge.cluster.zone"] = s.Zone
	}
	l["edge.cluster.secret_file"] = inKeys(clusterKeyFile)
	l["edge.cluster.bind"] = self.bind(self.Ports.Gossip)
	l["edge.cluster.advertise"] = self.at(self.Ports.Gossip)
	l["edge.cluster.peers"] = self.bind(self.Ports.Peers)
	l["edge.cluster.advertise_peers"] = self.at(self.Ports.Peers)
	for _, o := range s.otherOrigins() {
		appendTo(l, "edge.origins", "http://"+o.at(o.Ports.Origin))
		appendTo(l, "edge.cluster.join", o.at(o.Ports.Gossip))
	}
}

func (s *state) addOrigin(l config.Layer, now time.Time) {
	self := s.Self
	l["origin.listen"] = self.bind(self.Ports.Origin)
	if s.HasContentKey {
		l["origin.drm.secret_file"] = inKeys(contentKeyFile)
	}
	for _, publisher := range s.View.Encoders {
		appendTo(l, "origin.vod.encoders", publisher)
	}
	peer, paired := s.View.peerOf(self, now)
	if !paired {
		return
	}
	l["origin.peer.listen"] = self.bind(self.Ports.Pair)
	l["origin.peer.key_file"] = inKeys(peerKeyFile)
	appendTo(l, "origin.peer.origins", peer.at(peer.Ports.Pair))
	if s.View.Database.URL != "" {
		l["origin.fleet.pair"] = pairName
	}
}

// peerOf returns the other origin of a machine's pair.
func (v view) peerOf(m machine, now time.Time) (peer machine, found bool) {
	mayPair := func(o machine) bool { return v.Database.URL == "" || slices.Contains(v.Database.Pair, o.Key) }
	for _, o := range v.Origins {
		switch {
		case o.Key == m.Key || !mayPair(o) || !mayPair(m):
		case o.State == api.MachineJoined:
			return o, true
		case now.Sub(o.Left) < pairLingers:
			peer, found = o, true
		}
	}
	return peer, found
}

// survivorOfPair returns the origin that is left of a fleet's pair, if the other one was removed.
func (v view) survivorOfPair() (survivor machine, broken bool) {
	remaining := slices.DeleteFunc(joined(v.Origins), func(o machine) bool { return !slices.Contains(v.Database.Pair, o.Key) })
	if len(remaining) != 1 {
		return machine{}, false
	}
	return remaining[0], true
}

func (s *state) addFleet(l config.Layer) {
	self := s.Self
	l["origin.database_file"] = inKeys(databaseFile)
	l["origin.fleet.name"] = self.Name
	l["origin.fleet.listen"] = self.bind(self.Ports.Fleet)
	l["origin.fleet.advertise"] = self.at(self.Ports.Fleet)
}

func (s *state) addEncoder(l config.Layer) {
	l["origin.encoder.key_file"] = inKeys(encoderKeyFile)
	for _, o := range s.otherOrigins() {
		if o.Ports.Ingest != 0 { // else the origin takes any free one, and has not started yet
			appendTo(l, "origin.encoder.origins", "http://"+o.at(o.Ports.Ingest))
		}
	}
}

// appendTo adds an item to a list, of which the first machine's file may have given some.
func appendTo(l config.Layer, key, item string) {
	list, _ := l[key].([]any)
	if word, ok := l[key].(string); ok {
		list = []any{word}
	}
	if !slices.Contains(list, any(item)) {
		l[key] = append(slices.Clip(list), item)
	}
}

func inKeys(name string) string { return config.InState + config.KeysDir + "/" + name }
