// Package operators keeps the names and passwords with which operators log in to the page. They are records, so a pair
// and a fleet share them.
//
// It promises that a password is stored only as a salted Argon2id hash, that a record has nothing of which a login could
// be made, and that attempts to log in are rate-limited for each client and in total.
package operators

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/limit"
)

// kind is that of the operators' records. Their keys are the names.
const kind = "operator"

const maxOperators = 1000 // an edge requests the whole list

// An account is the value of a record. The zero account stands for an operator who does not exist.
type account struct {
	Hash        hash      `json:"hash"`
	PasswordID  string    `json:"password_id"`
	PasswordSet time.Time `json:"password_set"`
	ReadOnly    bool      `json:"read_only,omitempty"`
	MadeBy      string    `json:"made_by,omitempty"`
	PasswordBy  string    `json:"password_by,omitempty"`
}

// accountOf reads a record. One that is damaged has no password, and can be given one or be removed.
func accountOf(r records.Record) (a account) {
	if json.Unmarshal(r.Value, &a) != nil {
		return account{ReadOnly: true}
	}
	return a
}

func (a account) shown(name string) api.Operator {
	return api.Operator{Name: name, ReadOnly: a.ReadOnly, PasswordSet: a.PasswordSet, PasswordID: a.PasswordID, MadeBy: a.MadeBy, PasswordBy: a.PasswordBy,
		Version: api.VersionFrom(a.PasswordID, a.ReadOnly)}
}

// Options configures [Accounts]. Records must be given.
type Options struct {
	Records records.Store
	Lasts   bool // the records survive a restart
}

// Accounts are the operators of a service. They are safe for concurrent use.
type Accounts struct {
	o       Options
	hashing chan struct{}         // is full while a password is hashed
	guesses func() *limit.Guesses // takes its memory at the first attempt
}

// New returns the operators in a store.
func New(o Options) *Accounts {
	guesses := sync.OnceValue(func() *limit.Guesses { return limit.NewGuesses(nil, time.Now()) })
	return &Accounts{o: o, hashing: make(chan struct{}, 1), guesses: guesses}
}

// List returns all operators, by name.
func (s *Accounts) List(ctx context.Context) (api.OperatorList, error) {
	all := []api.Operator{}
	for r, err := range records.All(ctx, s.o.Records, kind) {
		if err != nil {
			return api.OperatorList{}, fmt.Errorf("read the operators: %w", err)
		}
		all = append(all, accountOf(r).shown(r.Key))
	}
	slices.SortFunc(all, func(a, b api.Operator) int { return strings.Compare(a.Name, b.Name) })
	return api.OperatorList{Operators: all}, nil
}

// Find returns an operator. If there is none of that name, PasswordID is empty.
func (s *Accounts) Find(ctx context.Context, name string) (api.Operator, error) {
	r, err := s.read(ctx, name)
	return accountOf(r).shown(r.Key), err
}

// Add adds an operator.
func (s *Accounts) Add(ctx context.Context, wanted api.OperatorRequest) (none api.Operator, _ error) {
	all, err := s.List(ctx)
	if err != nil {
		return none, err
	}
	r, err := s.read(ctx, wanted.Name)
	switch {
	case err != nil:
		return none, err
	case r.Key == "":
		return none, api.Invalid("name", "use up to 64 of the letters a to z, digits and the signs . _ @ -, and start with a letter or a digit")
	case r.Value != nil:
		return none, api.About("name", api.Errorf(http.StatusConflict, "exists", "there is an operator %s already: choose another name", r.Key))
	case !s.o.Lasts:
		return none, api.Errorf(http.StatusConflict, "no_store", "this origin would forget the operator at a restart: set store.dir")
	case len(all.Operators) >= maxOperators:
		return none, api.BadRequest("there are %d operators already: remove one first", maxOperators)
	}
	return s.write(ctx, r, api.OperatorChange{Password: &wanted.Password, ReadOnly: &wanted.ReadOnly, By: wanted.By})
}

// Change changes an operator's password or rights.
func (s *Accounts) Change(ctx context.Context, name string, c api.OperatorChange) (none api.Operator, _ error) {
	r, err := s.readExisting(ctx, name)
	if err != nil {
		return none, err
	}
	if err := api.CheckVersion("operator "+r.Key, c.Version, accountOf(r).shown(r.Key).Version); err != nil {
		return none, err
	}
	return s.write(ctx, r, c)
}

// Remove removes an operator.
func (s *Accounts) Remove(ctx context.Context, name string) (none api.Operator, _ error) {
	r, err := s.readExisting(ctx, name)
	if err != nil {
		return none, err
	}
	return accountOf(r).shown(r.Key), s.o.Records.Write(ctx, records.Change{Kind: kind, Key: r.Key, Replaces: r.Version, ByField: true})
}

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9._@-]{0,63}$`)

// keyOf returns the key of a name as it was typed; "": no operator can have that name.
func keyOf(name string) string { return validName.FindString(strings.ToLower(trimmed(name))) }

// read returns the record of a name. For a name that no operator can have, it has no key.
func (s *Accounts) read(ctx context.Context, name string) (records.Record, error) {
	key := keyOf(name)
	if key == "" {
		return records.Record{}, nil
	}
	return s.o.Records.Get(ctx, kind, key)
}

func (s *Accounts) readExisting(ctx context.Context, name string) (records.Record, error) {
	r, err := s.read(ctx, name)
	if err == nil && r.Value == nil {
		return r, api.Errorf(http.StatusNotFound, "no_such_operator", "there is no operator %.80q: weir operators list shows them", name)
	}
	return r, err
}

// write applies a change to a record.
func (s *Accounts) write(ctx context.Context, r records.Record, c api.OperatorChange) (none api.Operator, err error) {
	a := accountOf(r)
	if r.Value == nil {
		a = account{MadeBy: c.By}
	}
	if c.ReadOnly != nil {
		a.ReadOnly = *c.ReadOnly
	}
	if c.Password != nil {
		if a.Hash, err = s.newHash(ctx, r.Key, *c.Password); err != nil {
			return none, err
		}
		a.PasswordID = rand.Text()
		a.PasswordBy = cmp.Or(c.By, a.PasswordBy)
		a.PasswordSet = time.Now().UTC().Truncate(time.Second)
	}
	value, err := json.Marshal(a)
	if err != nil {
		return none, err
	}
	return a.shown(r.Key), s.o.Records.Write(ctx, records.Change{Kind: kind, Key: r.Key, Value: value, Replaces: r.Version, ByField: true})
}
