package membership

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"weir/internal/protocol/api"
)

// Service shows operators the machines, and changes the database and this origin's address.
type Service struct {
	store      *store
	recorder   *recorder
	makers     *Makers
	registry   *registry // nil: the machine is no origin
	attendance *attendance
	origin     *Origin
	log        *slog.Logger
}

// List returns the machines and the invitations that this machine knows of.
func (se *Service) List(ctx context.Context) (api.Membership, error) {
	out := api.Membership{MayInvite: se.registry != nil, Machines: []api.JoinedMachine{}, Invitations: []api.Invitation{}}
	s := se.store.state.Load()
	if s == nil {
		out.Address = ownAddress()
		return out, nil
	}
	out.Self, out.Address = s.Self.Name, s.Self.Address
	if author, found := s.View.author(); found && author.Invitation != "" {
		out.Successor = author.Name
	}
	all := append(s.otherOrigins(), s.Self)
	if se.registry != nil {
		if err := se.registry.feed.Sync(ctx); err != nil {
			return out, err
		}
		all = se.registry.machines()
		for _, i := range se.registry.invitations() {
			lost, err := se.makers.hasLostMaker(ctx, i)
			if err != nil {
				return out, err
			}
			if !lost && time.Now().Before(i.Expires) {
				i.Stranded = i.isStranded(s.View)
				out.Invitations = append(out.Invitations, i.Invitation)
			}
		}
	}
	slices.SortFunc(all, byName)
	missing := se.attendance.absent()
	for _, one := range all {
		if one.State != api.MachineLeft {
			shown := one.shown()
			shown.Missing = missing[one.Key]
			out.Machines = append(out.Machines, shown)
		}
	}
	return out, nil
}

// MachineName returns this machine's name in its service; "": it is alone.
func (se *Service) MachineName() string {
	if s := se.store.state.Load(); s != nil {
		return s.Self.Name
	}
	return ""
}

// Database returns the URL of the service's database; "": it has none.
func (se *Service) Database() string {
	if s := se.store.state.Load(); s != nil {
		return s.View.Database.URL
	}
	return ""
}

// NamesDatabaseInFile reports whether this origin's own config file decides which database it uses.
func (se *Service) NamesDatabaseInFile() bool {
	c := se.origin.Config()
	return c.InFile("origin.database") || c.InFile("origin.database_file")
}

// SetDatabase has all origins and encoders use a database, which has the records already. A pair stays one.
func (se *Service) SetDatabase(ctx context.Context, url string) error {
	if se.registry == nil {
		return errors.New("only an origin sets the service's database")
	}
	se.store.changing.Lock()
	defer se.store.changing.Unlock()
	if err := se.recorder.prepareService(ctx, ""); err != nil {
		return err
	}
	v := se.registry.view()
	d := v.Database
	if origins := joined(v.Origins); d.URL == "" && len(origins) == 2 {
		d.Pair = []string{origins[0].Key, origins[1].Key}
	}
	d.URL = url
	if err := se.registry.write(ctx, d.change()); err != nil {
		return err
	}
	return se.recorder.followRecords(ctx)
}

// SetAddress has the other machines reach this origin at another address or name. Without force, the origin must reach itself there.
func (se *Service) SetAddress(ctx context.Context, r api.AddressRequest) (none api.JoinedMachine, _ error) {
	s := se.store.state.Load()
	switch {
	case s == nil:
		return none, cannotJoin("no machine has joined this one: give --address to weir invite")
	case se.registry == nil:
		return none, cannotJoin("this machine is an %s: stop it, and run weir join again with --address", s.Role)
	}
	address, err := cleanAddress(r.Address)
	if err != nil {
		return none, api.About("address", api.BadRequest("%v", err))
	}
	if (location{Address: address}).isLoopback() && !s.Self.isLoopback() {
		return none, api.About("address", cannotJoin("the other machines cannot reach %s", address))
	}
	if !r.Force && !respondsAt(ctx, s, address) {
		return none, api.About("address", cannotJoin("this origin does not reach itself at %s, on port %d: correct the address, "+
			"or give --force if only the other machines reach it there", address, s.Self.Ports.Join))
	}
	se.store.changing.Lock()
	defer se.store.changing.Unlock()
	if err := se.store.change(func(s *state) { s.setAddress(address) }); err != nil {
		return none, err
	}
	se.log.Info("this origin has a new address", "address", address, "former_address", s.Self.Address)
	return se.store.state.Load().Self.shown(), se.recorder.followRecords(ctx)
}
