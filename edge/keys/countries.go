package keys

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
)

// countriesInterval is how often the database is checked for changes: what downloads a new one does
// not signal the edge.
const countriesInterval = 30 * time.Second

// A CountryDatabase says in which country an address is. It never changes: a newer one is another.
type CountryDatabase interface {
	Of(netip.Addr) string // ISO 3166-1 code, as "DE"; "": not known
	Built() time.Time
}

// CountriesOptions configures countries. Load must be given.
type CountriesOptions struct {
	File string // "": there is none
	Load func(file string) (CountryDatabase, error)

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// Countries say where viewers are whose tokens are valid in some countries only. The database is
// loaded again when its file changes.
type Countries struct {
	load    func(file string) (CountryDatabase, error)
	log     *slog.Logger
	current atomic.Pointer[CountryDatabase] // nil: there is none
	warned  atomic.Bool                     // that there is none

	mu     sync.Mutex // never held while a disk is waited for
	loaded countryFile
}

// A countryFile is a database as it was loaded.
type countryFile struct {
	name  string
	stamp string          // of the file, from before it was read
	db    CountryDatabase // nil: there is none
}

// NewCountries loads the database.
func NewCountries(o CountriesOptions) (*Countries, error) {
	c := &Countries{load: o.Load, log: o.Log}
	c.log = cmp.Or(c.log, slog.New(slog.DiscardHandler))
	commit, err := c.Prepare(o.File)
	if err != nil {
		return nil, err
	}
	commit()
	newCountryMetrics(o.Registerer, c)
	return c, nil
}

// Lookup returns the country that an address is in; "": not known.
func (c *Countries) Lookup(a netip.Addr) string {
	if db := c.current.Load(); db != nil {
		return (*db).Of(a)
	}
	return ""
}

// Loaded reports whether there is a database.
func (c *Countries) Loaded() bool { return c.current.Load() != nil }

// Of is Lookup for a token that is limited to some countries. It warns once if there is no database.
func (c *Countries) Of(a netip.Addr) string {
	if db := c.current.Load(); db != nil {
		return (*db).Of(a)
	}
	if c.warned.CompareAndSwap(false, true) {
		c.log.Warn("a token is limited to some countries and is refused: set tokens.countries_file to a database that maps addresses to countries")
	}
	return ""
}

// built returns when the database was made, in Unix time; 0: there is none.
func (c *Countries) built() float64 {
	if db := c.current.Load(); db != nil {
		return float64((*db).Built().Unix())
	}
	return 0
}

// Prepare loads another file; "": none. What it returns puts it in force. All that can fail fails
// here.
func (c *Countries) Prepare(file string) (commit func(), err error) {
	next, err := c.read(file)
	if err != nil {
		return nil, err
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.use(next)
	}, nil
}

func (c *Countries) read(file string) (f countryFile, err error) {
	f.name = file
	if file == "" {
		return f, nil
	}
	f.stamp = stampOf(file)
	if f.db, err = c.load(file); err != nil {
		return f, fmt.Errorf("tokens.countries_file: %w", err)
	}
	return f, nil
}

// use puts f in force. The caller holds c.mu.
func (c *Countries) use(f countryFile) {
	former := c.loaded.db
	c.loaded = f
	c.warned.Store(false)
	if f.db == nil {
		c.current.Store(nil)
		return
	}
	c.current.Store(&f.db)
	if former == nil || !former.Built().Equal(f.db.Built()) {
		c.log.Info("database of countries in force", "file", f.name, "age", time.Since(f.db.Built()).Round(time.Hour))
	}
}

// Run loads the database when its file changes until ctx is done.
func (c *Countries) Run(ctx context.Context) error {
	for range loop.OnBeat(ctx, countriesInterval) {
		c.Refresh()
	}
	return nil
}

// Refresh loads the database if its file changed since it was last loaded.
func (c *Countries) Refresh() {
	c.mu.Lock()
	former := c.loaded
	c.mu.Unlock()
	if stampOf(former.name) == former.stamp {
		return
	}
	next, err := c.read(former.name)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.loaded != former: // a reload of the config was faster
	case err != nil:
		c.loaded.stamp = next.stamp
		c.log.Error("the database of countries changed and cannot be loaded: the previous one stays in force", "file", former.name, "error", err)
	default:
		c.use(next)
	}
}

// stampOf returns what changes when a file does; "": there is none.
func stampOf(file string) string {
	info, err := os.Stat(file)
	if err != nil {
		return ""
	}
	return info.ModTime().Format(time.RFC3339Nano) + " " + strconv.FormatInt(info.Size(), 10)
}
