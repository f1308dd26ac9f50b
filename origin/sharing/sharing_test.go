package sharing

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "of the modelled services")
	seeds     = flag.Uint64("seeds", 4, "how many services are modelled")
	testKeys  = subscriber.NewKeys("a secret")
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A service has subscribers and their rows.
type service struct {
	ranking  Ranking
	rows     map[subscriber.ID]profile.Activity
	accounts map[subscriber.ID]api.SharedAccount
	read     int // rows
}

func newService() *service {
	return &service{rows: map[subscriber.ID]profile.Activity{}, accounts: map[subscriber.ID]api.SharedAccount{}}
}

func idOf(name string) subscriber.ID { return subscriber.NewID(name, 7) }

func (s *service) add(name string, limit int, row profile.Activity) {
	id := idOf(name)
	s.rows[id], s.accounts[id] = row, api.SharedAccount{Name: name, State: api.SubscriberActive, Streams: limit}
	s.ranking.Note(id, row)
}

func (s *service) Ranking(context.Context) (*Ranking, bool) { return &s.ranking, true }

func (s *service) Activities(_ context.Context, owners []subscriber.ID) (rows []profile.Activity, _ error) {
	s.read += len(owners)
	for _, id := range owners {
		rows = append(rows, s.rows[id])
	}
	return rows, nil
}

func (s *service) customers(_ context.Context, ids []subscriber.ID) (map[subscriber.ID]api.SharedAccount, error) {
	found := map[subscriber.ID]api.SharedAccount{}
	for _, id := range ids {
		if a, exists := s.accounts[id]; exists {
			found[id] = a
		}
	}
	return found, nil
}

func (s *service) list() api.SharedAccounts { return must(List(context.Background(), s, s.customers)) }

// An operator who looks at the first five accounts wrongs no customer. Every other service has no database of countries.
func TestFiveSharedAccountsAmongTwoThousandHouseholdsLeadTheList(t *testing.T) {
	tier.Long(t)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			list := modelService(seed, seed%2 == 1).list()
			var top strings.Builder
			leads := true
			for i, a := range list.Accounts[:len(pirates)+3] {
				fmt.Fprintf(&top, "\n%5d %s, limit %d: %d networks, %d homes, %d countries, %d refusals", a.Score, a.Name, a.Streams, a.Networks, a.Homes, len(a.Countries), a.Refusals)
				leads = leads && strings.HasPrefix(a.Name, "shared") == (i < len(pirates))
			}
			for i, a := range list.Accounts[len(pirates)+3:] {
				if strings.HasPrefix(a.Name, "shared") {
					fmt.Fprintf(&top, "\n%5d %s, in place %d", a.Score, a.Name, len(pirates)+4+i)
				}
			}
			t.Log(top.String())
			if !leads {
				t.Error("a household is among the first five")
			}
		})
	}
}
