package profiles

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// alone returns the service of an edge that has neither origins nor peers.
func alone(settings *Settings) *Service {
	return New(Options{Subscribers: subscribers.New(subscribers.Options{Secret: "a secret"}), Settings: func() Settings { return *settings },
		Origins: func() []request.Origin { return nil }, Keeper: func(string) (cluster.Peer, bool) { return nil, true }})
}

var ann = &subscribers.Account{Subscriber: subscriber.Subscriber{Name: "ann"}}

// post returns the body of the response to ann, or the reason of the refusal.
func (s *Service) post(t *testing.T, path, body string) string {
	resp, err := s.Respond(t.Context(), Request{Method: "POST", Path: viewerapi.Root + path, Body: strings.NewReader(body),
		Account: func() (*subscribers.Account, error) { return ann, nil }})
	if err != nil {
		return web.ReasonOf(err)
	}
	text, err := web.ReadAll(t.Context(), resp.Body, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

const memoryPath, sintel = "profiles/main/memory", `{"kind":"vod","name":"sintel","at":1}`

func TestBadInputIsRefusedBeforeItIsQueuedOrSent(t *testing.T) {
	s := alone(&Settings{Serve: true, History: true})
	history := func(old, new string) string { return `{"history":[` + strings.Replace(sintel, old, new, 1) + `]}` }
	for path, bodies := range map[string][]string{
		memoryPath: {"", "[", history("vod", "book"), history("sintel", ""), history("sintel", "<b>"), history("sintel", strings.Repeat("x", 201)),
			history("1", "0"), history("1", `1,"position":-1`), history("{", strings.Repeat(sintel+",", 100)+"{"), `{"languages":{"audio":"de"}}`},
		"profiles":             {`{"name":" "}`, `{"name":"a\nb"}`, `{"name":"` + strings.Repeat("ä", 41) + `"}`, `{"name":"a","colour":16}`, `{"name":"a","age_limit":256}`},
		"profiles/main":        {`{"name":"a","age_limit":6}`},
		"profiles/main/remove": {""},
		"pin":                  {`{"pin":"123"}`, `{"pin":"12a4"}`, `{"pin":"123456789"}`},
	} {
		for _, body := range bodies {
			if got := s.post(t, path, body); got != "bad_request" || s.queue.bytes() > 0 {
				t.Errorf("%s %.60s: %s", path, body, got)
			}
		}
	}
}

func TestSettingsClocksAndRatesDecideWhatIsQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var settings Settings
		s := alone(&settings)
		const change = `{"history":[` + sintel + `],"favourites":[{"kind":"live","name":"news","at":9000000000000}]}`
		if got := s.post(t, memoryPath, change); got != "profiles_off" {
			t.Error(got)
		}
		settings.Serve = true
		requests := 1
		for requests < 1000 && s.post(t, memoryPath, change) != reasonRate {
			requests++
		}
		if m := s.queue.of(ann.ID()).Profiles[profile.Main]; requests != 120 || len(m.History) > 0 || m.Favourites[0].At != time.Now().UnixMilli() {
			t.Error(requests, m)
		}
	})
}

func TestBatchesFitTheOriginsLimitAndLoseNoLaterChange(t *testing.T) {
	q := newQueue()
	add := func(i int, cleared int64) error {
		return q.add(subscriber.ID(fmt.Sprint("<&>", i)), profile.Household{Profiles: map[string]profile.Profile{"main": {Memory: viewerapi.Memory{Cleared: cleared}}}})
	}
	for i := range 1000 {
		if err := add(i, 1); err != nil {
			t.Fatal(err)
		}
	}
	first, _ := q.first(maxBatch)
	text, _ := json.Marshal(profile.Call{Op: profile.Store, Changes: first})
	err := add(0, 2) // while the batch is on its way
	q.stored(first)
	second, _ := q.first(maxBatch)
	q.stored(second)
	if err != nil || len(text) > profile.MaxCall || len(first)+len(second) != 1001 || q.bytes() != 0 {
		t.Error(err, len(text), len(first), len(second), q.bytes())
	}
	q.size = maxQueue
	if err := add(0, 3); web.ReasonOf(err) != ErrUnavailable.Reason {
		t.Error("a full queue:", err)
	}
}

func TestACodeExpiresAndItsSecretCannotBeProlonged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := alone(&Settings{})
		login := s.post(t, "login/code", "")
		waiting := s.post(t, "login/poll", login)
		time.Sleep(profile.CodeLife + time.Second)
		prolonged := strings.Replace(login, `"secret":"`, `"secret":"9`, 1)
		got := fmt.Sprintln(waiting, s.post(t, "login/poll", login), s.post(t, "login/poll", prolonged), s.post(t, "login/confirm", login))
		if got != "{} code_expired code_expired no_such_code\n" {
			t.Error(got)
		}
	})
}
