package node

import (
	"errors"

	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/internal/assembly/edgenode"
	"weir/node/internal/assembly/encodernode"
	"weir/node/internal/assembly/originnode"
)

// NewOrigin assembles an origin and opens its listeners; Run serves them.
func NewOrigin(o Options[config.Origin]) (*Node, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := o.Config.Check(); err != nil {
		return nil, err
	}
	n.core.Secrets.Ledger, err = secrets.OpenLedger(o.Config, nil)
	if err != nil {
		return nil, err
	}
	if err := n.core.OpenAdmin(o.Config.Admin.Listen); err != nil {
		return nil, err
	}
	layers := openLayers(n, &o, false)
	n.origin, err = originnode.New(n.core, originnode.Options{Config: o.Config, BackdateSchedules: o.BackdateSchedules, ToPeer: o.toPeer})
	if err == nil {
		err = layers.govern(n, n.origin.Config(), n.origin.Role())
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// NewEdge assembles an edge and opens its listeners; Run serves them.
func NewEdge(o Options[config.Edge]) (*Node, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := o.Config.Check(); err != nil && o.state == "" { // weir serve has checked it by its own rules
		return nil, err
	}
	if o.Config.Upstreams() == 0 {
		return nil, errors.New("origins: no origin is configured")
	}
	n.core.Secrets.Ledger, err = secrets.OpenLedger(nil, o.Config)
	if err != nil {
		return nil, err
	}
	if err := n.core.OpenAdmin(o.Config.Admin.Listen); err != nil {
		return nil, err
	}
	layers := openLayers(n, &o, false)
	n.edge, err = edgenode.New(n.core, edgenode.Options{Config: o.Config, Generated: o.Generated, DiskPatience: o.diskPatience, LedgerDisk: o.ledgerDisk})
	if err == nil {
		err = layers.govern(n, n.edge.Config(), n.edge.Role())
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// NewEncoder assembles a node that encodes the channels of an origin's config and pushes them to the origins
// that it names. It also encodes pieces of their videos, where they allow that.
func NewEncoder(o Options[config.Origin]) (*Node, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := o.Config.Check(); err != nil && o.state == "" { // weir serve has checked it by its own rules
		return nil, err
	}
	if len(o.Config.Encoder.Origins) == 0 && !o.Config.InFleet() {
		return nil, errors.New("encoder.origins: name the origins to push to, as in [http://origin1:8081] (--origin URL), or the database of their fleet")
	}
	layers := openLayers(n, &o, true)
	if n.core.Secrets.Ledger, err = secrets.OpenEncodersLedger(o.Config.ChannelsFile(true)); err != nil {
		return nil, err
	}
	var encoder *encodernode.Part
	if err = n.core.OpenAdmin(o.Config.Admin.Listen); err == nil {
		encoder, err = encodernode.New(n.core, o.Config)
	}
	if err == nil {
		err = layers.govern(n, encoder.Config(), encoder.Role())
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}
