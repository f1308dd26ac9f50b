package membership

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
)

// This file migrates the state and the records of machines that joined under 1.0.0, which had no tunnels. No origin has
// tested their ports for tunnels, and a firewall of that time may keep those closed.

// reachWithin is how long an origin tries a machine's port for tunnels.
const reachWithin = time.Second

// migrateOpenPorts notes that all plain ports were open, so that a CDN which uses one has the time to show that.
func (s *state) migrateOpenPorts() {
	if !s.Self.Tunnel && s.Self.State == api.MachineJoined {
		s.Open = slices.Sorted(maps.Keys(plainKeys()))
	}
}

// migrateRecord sets [location.Tunnel] once this origin reaches the machine's port.
func (in *informer) migrateRecord(ctx context.Context, of *machine) {
	if of.Tunnel || !of.isCalled(in.store.inFleet()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	of.Tunnel = reaches(ctx, "tcp", of.at(of.Ports.Join))
}

// checkMigrated returns an error that names the machines whose port no origin has reached yet.
func (s *state) checkMigrated() error {
	var names []string
	for _, m := range s.Roster.Machines {
		if m.isAdmitted() && !m.Tunnel && m.isCalled(s.View.Database.URL != "") {
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return errors.New(abridge.List(names, mostNamed) + ": open ports.join (8084) in the firewall and run this release there, or run weir leave for a machine that is gone")
}
