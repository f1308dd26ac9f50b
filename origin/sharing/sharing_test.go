package sharing

import (
	"context"

	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

var testKeys = subscriber.NewKeys("a secret")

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
