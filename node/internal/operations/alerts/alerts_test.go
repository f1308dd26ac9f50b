package alerts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/operations/status"
)

const (
	hook    = "https://hooks.example/a-secret-of-the-hook"
	mailbox = "smtp://ann:a-secret-password@mail.example?from=weir@example.com&to=ops@example.com"
)

// A service is some origins that see the same problems, and hear each other every five seconds.
type service struct {
	t   *testing.T
	dir string

	mu         sync.Mutex
	cfg        config.Alerts
	problems   []status.Finding
	incomplete bool
	split      bool // the origins do not hear each other
	mailIsDead bool
	got        map[string][]*message // by format
	beats      int
	looks      int
	origins    map[string]*Announcer
	stops      map[string]func()
	log        *slog.Logger // of those that start next; nil: none
}

func inService(t *testing.T, f func(*service), origins ...string) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{t: t, dir: t.TempDir(), cfg: config.Alerts{To: []string{hook}},
			got: map[string][]*message{}, origins: map[string]*Announcer{}, stops: map[string]func(){}}
		go func() {
			for {
				select {
				case <-t.Context().Done():
					return
				case <-time.After(5 * time.Second):
					s.exchange()
				}
			}
		}()
		for _, name := range origins {
			s.start(name, nil)
			time.Sleep(time.Minute)
		}
		f(s)
		for name := range s.stops {
			s.stop(name)
		}
	})
}

func (s *service) do(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *service) exchange() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.origins {
		for _, b := range s.origins {
			if text := b.Tell(); a != b && text != nil && !s.split {
				if err := a.Hear(text); err != nil {
					s.t.Error(err)
				}
			}
		}
	}
}

// start runs an origin, or with a lookout an edge.
func (s *service) start(name string, lookout *Lookout) *Announcer {
	o := Options{Name: func() string { return name }, File: filepath.Join(s.dir, name), PastFile: filepath.Join(s.dir, name+".past"),
		Log: cmp.Or(s.log, slog.New(slog.DiscardHandler)),
		Config: func() (cfg config.Alerts) {
			s.do(func() { cfg = s.cfg })
			return cfg
		},
		Find: func(context.Context) (all []status.Finding, complete bool) {
			s.do(func() { all, complete, s.looks = s.problems, !s.incomplete, s.looks+1 })
			return slices.DeleteFunc(slices.Clone(all), func(f status.Finding) bool { return f.Key == status.MachineKey(name) }), complete
		},
		Fate: func(_ context.Context, channel string) string { return map[string]string{"gone": "deleted"}[channel] },
		deliver: func(_ context.Context, t config.AlertTarget, m *message) error {
			s.mu.Lock()
			defer s.mu.Unlock()
			if t.Format == config.AlertMail && s.mailIsDead {
				return errors.New("535 a-secret-password is wrong")
			}
			s.got[t.Format] = append(s.got[t.Format], m)
			return nil
		},
		request: func(context.Context, string) error {
			s.do(func() { s.beats++ })
			return nil
		}}
	if lookout != nil {
		o.Find, o.Deputy = lookout.Find, lookout.StandsIn
	}
	a := New(o)
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { a.Run(ctx) })
	s.stops[name] = func() {
		cancel()
		running.Wait()
	}
	if lookout == nil {
		s.do(func() { s.origins[name] = a })
	}
	return a
}

func (s *service) stop(name string) {
	s.do(func() { delete(s.origins, name) })
	s.stops[name]()
	delete(s.stops, name)
}

// lasts has just these problems exist for some time.
func (s *service) lasts(d time.Duration, problems ...status.Finding) {
	s.do(func() { s.problems = problems })
	time.Sleep(d)
}

func (s *service) take(format string) (all []*message) {
	s.do(func() { all, s.got[format] = s.got[format], nil })
	return all
}

// expect compares the webhook's messages since the last call with a text that each has.
func (s *service) expect(want ...string) {
	s.t.Helper()
	var got []string
	for _, m := range s.take(config.AlertJSON) {
		got = append(got, m.Text)
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		s.t.Fatalf("got the messages %q, want %q", got, want)
	}
}

func finding(kind, name, text string) status.Finding {
	return status.Finding{Key: kind + " " + name, Kind: kind, Names: []string{name}, Text: text, Cause: text}
}

func missing(name string) status.Finding { return finding(status.Machine, name, "missing") }
func stalled(name string) status.Finding { return finding(status.Channel, name, "No upload has come") }

func TestADeletedChannelDoesNotPassForARecovery(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(time.Minute, stalled("gone"), stalled("news"))
		s.lasts(3 * time.Minute)
		s.expect("Problem: 2 channels", "Ended: channel gone: deleted, not recovered. The problem was: No upload has come\nEnded: channel news: No upload")
	}, "m1")
}

func TestThreeOriginsSendOneMessageWhenAProblemBeginsAndOneWhenItEnds(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(20*time.Second, stalled("brief"))
		s.lasts(5 * time.Minute)
		s.expect()
		s.lasts(42*time.Second, stalled("news"))
		s.expect("Problem: channel news: No upload has come\n\n1 problem is open. From weir on m1")
		s.lasts(time.Hour, stalled("news"))
		s.lasts(55 * time.Second)
		s.expect()
		s.lasts(time.Hour)
		s.expect("Ended: channel news: No upload has come\n\nNo problem is open.")
	}, "m1", "m2", "m3")
}

// The channel's problem was announced by the machine that dies, and ends under its successor.
func TestASuccessorReportsTheFirstMachineWithinAMinuteAndRepeatsNothing(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(time.Minute, stalled("news"))
		s.expect("channel news")
		s.stop("m1")
		time.Sleep(25 * time.Second) // until membership misses it
		s.lasts(12*time.Second, stalled("news"), missing("m1"))
		s.expect("Problem: machine m1: missing\n\n2 problems are open. From weir on m2")
		s.lasts(10*time.Minute, missing("m1"))
		s.expect("Ended: channel news")
		s.start("m1", nil)
		s.lasts(time.Hour)
		s.expect("Ended: machine m1: missing\n\nNo problem is open. From weir on m2")
	}, "m1", "m2", "m3")
}

// A pair that was set up by hand has only a warning for that.
func TestASuccessorReportsAWarningAboutItsPeerWithinAMinute(t *testing.T) {
	inService(t, func(s *service) {
		s.stop("m1")
		s.lasts(50*time.Second, finding(status.Node, "m2", "the other origin is away"))
		s.expect("the other origin is away")
	}, "m1", "m2")
}

func TestAMachineWhoseEdgeWasInTroubleIsStillReportedWhenItDies(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(time.Hour, status.Finding{Key: status.MachineKey("e1"), Kind: status.Edge, Names: []string{"e1"}, Text: "failing"})
		s.expect("Problem: edge e1: failing")
		s.lasts(12*time.Second, missing("e1"))
		s.expect("Problem: machine e1: missing\n\n1 problem is open.")
		s.lasts(90 * time.Second)
		s.expect("Ended: machine e1")
	}, "m1")
}

func TestWhatOneLookHasSeenDoesNotJoinAMessage(t *testing.T) {
	inService(t, func(s *service) {
		for i := range 6 { // each look sees another one
			s.lasts(lookEvery, stalled("news"), stalled(fmt.Sprint("brief", i)))
		}
		s.expect("Problem: channel news: No upload has come\n\n1 problem is open.")
	}, "m1")
}

func TestAfterAPartitionTheProblemsOfBothSidesEnd(t *testing.T) {
	inService(t, func(s *service) {
		s.do(func() { s.split = true })
		s.lasts(5*time.Minute, missing("m1"), missing("m2"))
		s.expect("machine m2", "machine m1")
		s.do(func() { s.split = false })
		s.lasts(time.Hour)
		s.expect("Ended: 2 machines (m1, m2)")
	}, "m1", "m2")
}

func TestARestartRepeatsNoMessage(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(time.Minute, stalled("news"))
		s.expect("Problem")
		s.stop("m1")
		s.start("m1", nil)
		s.lasts(time.Hour, stalled("news"))
		s.expect()
		s.lasts(time.Hour)
		s.expect("Ended: channel news")
	}, "m1")
}

func TestFiftyOneDeadEdgesAreOneLine(t *testing.T) {
	inService(t, func(s *service) {
		all := []status.Finding{stalled("news")}
		for i := range 51 {
			all = append(all, missing(fmt.Sprint("e", i)))
		}
		s.lasts(time.Hour, all...)
		s.expect("and 41 more): missing\nProblem: channel news")
		s.lasts(30*time.Second, all[:20]...)
		s.lasts(time.Hour)
		s.expect("Ended: 51 machines")
	}, "m1")
}

func TestAFlappingChannelSendsAFewMessages(t *testing.T) {
	for _, half := range []time.Duration{7 * time.Second, 45 * time.Second, 2 * time.Minute, 10 * time.Minute, 25 * time.Minute} {
		inService(t, func(s *service) {
			for range 6 * time.Hour / (2 * half) {
				s.lasts(half, stalled("news"))
				s.lasts(half)
			}
			s.lasts(2 * time.Hour)
			got := s.take(config.AlertJSON)
			if len(got) < 2 || len(got) > 8 || got[len(got)-1].Open != 0 {
				t.Errorf("up and down for %v each, for six hours: %d messages", half, len(got))
			}
		}, "m1")
	}
}

func TestEverNewProblemsAreMergedAndStillLetAMissingMachineThrough(t *testing.T) {
	inService(t, func(s *service) {
		var all []status.Finding
		for i := range 90 {
			all = append(all, stalled(fmt.Sprint("c", i)))
			s.lasts(40*time.Second, all...)
		}
		if n := len(s.take(config.AlertJSON)); n < burst || n > burst+12 {
			t.Errorf("%d messages in an hour", n)
		}
		s.lasts(12*time.Second, append(all, missing("e1"))...)
		if got := s.take(config.AlertJSON); !slices.ContainsFunc(got, func(m *message) bool { return strings.Contains(m.Subject, "machine e1") }) {
			t.Error("the machine has to wait")
		}
	}, "m1")
}

func TestThousandsOfProblemsMakeOneShortMessageAndABoundedReport(t *testing.T) {
	inService(t, func(s *service) {
		var all []status.Finding
		for i := range 3000 {
			all = append(all, finding(status.Channel, fmt.Sprint("c", i), fmt.Sprint("cause", i, strings.Repeat("x", 500))))
		}
		s.lasts(2*time.Minute, all...)
		got, told := s.take(config.AlertJSON), len(s.origins["m1"].Tell())
		if len(got) != 1 || len(got[0].Began) != maxLines || !strings.Contains(got[0].Text, "more problems than") || told > 300<<10 {
			t.Errorf("%d messages, and a report of %d bytes", len(got), told)
		}
	}, "m1")
}

func TestNothingEndsThatCannotBeSeen(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(time.Minute, stalled("news"), finding(status.Node, "e1", "the disk is full"))
		s.expect("the disk is full")
		s.do(func() { s.incomplete = true })
		s.lasts(time.Hour)
		s.expect()
		s.do(func() { s.incomplete = false })
		s.lasts(time.Hour, missing("e1"))
		s.expect("Problem: machine e1", "Ended: channel news: No upload has come\n\n2 problems are open")
	}, "m1")
}

func TestADeadMailServerIsAWarningAndGetsItsMessagesLater(t *testing.T) {
	inService(t, func(s *service) {
		s.do(func() { s.cfg.To, s.mailIsDead = []string{mailbox, hook}, true })
		s.lasts(time.Minute, stalled("news"))
		s.lasts(10 * time.Minute)
		s.expect("Problem", "Ended")
		a := s.origins["m1"]
		want := "alerts do not reach the mail server mail.example: 535 *** is wrong (alerts.to; weir alerts test)"
		failures := testutil.ToFloat64(a.metrics.messages.WithLabelValues(failed))
		if got := a.Warnings().Texts(); !slices.Equal(got, []string{want}) || a.failing() != 1 || failures < 3 || failures > 15 {
			t.Errorf("warnings %q after %v failures", got, failures)
		}
		s.stop("m1")
		a = s.start("m1", nil)
		time.Sleep(time.Minute)
		s.do(func() { s.mailIsDead = false })
		time.Sleep(lastRetry + 5*time.Second)
		if got := s.take(config.AlertMail); len(got) != 2 || len(got[0].Began) != 1 || a.Warnings() != nil {
			t.Errorf("%d mails, and the warnings %q", len(got), a.Warnings())
		}
		s.expect()
	}, "m1")
}

func TestAFullQueueDropsItsOldestMessages(t *testing.T) {
	inService(t, func(s *service) {
		s.do(func() { s.cfg.To, s.mailIsDead = []string{mailbox}, true })
		var all []status.Finding
		for i := range maxQueue + 3 {
			all = append(all, stalled(fmt.Sprint("c", i)))
			s.lasts(period, all...)
		}
		s.do(func() { s.mailIsDead = false })
		time.Sleep(period)
		got, lost := s.take(config.AlertMail), testutil.ToFloat64(s.origins["m1"].metrics.messages.WithLabelValues(dropped))
		if len(got) != maxQueue || !strings.Contains(got[0].Text, "c3:") || lost != 3 {
			t.Errorf("%d mails, %v dropped", len(got), lost)
		}
	}, "m1")
}

func TestOneOriginRequestsTheHeartbeatEveryMinute(t *testing.T) {
	inService(t, func(s *service) {
		s.do(func() { s.cfg.Heartbeat = "https://monitor.example/ping" })
		time.Sleep(10*time.Minute - 30*time.Second)
		s.stop("m1")
		time.Sleep(5 * time.Minute)
		s.do(func() {
			if s.beats != 15 {
				t.Errorf("%d requests in 15 minutes", s.beats)
			}
		})
	}, "m1", "m2", "m3")
}

// No viewer is watching, so nothing else asks the origin.
func TestOneEdgeReportsItsOnlyOriginWithinAMinuteAndAlsoItsReturn(t *testing.T) {
	for how, dead := range map[string]web.HandlerFunc{
		"refuses": func(context.Context, *web.Request) (*web.Response, error) {
			return nil, errors.New("connection refused")
		},
		"hangs": func(ctx context.Context, _ *web.Request) (*web.Response, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
		"behind a proxy": func(context.Context, *web.Request) (*web.Response, error) {
			return web.Text(http.StatusBadGateway, ""), nil
		},
	} {
		t.Run(how, func(t *testing.T) {
			inService(t, func(s *service) {
				var isDead atomic.Bool
				origin := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
					if isDead.Load() {
						return dead(ctx, req)
					}
					return web.Text(http.StatusNotFound, ""), nil
				})
				away := func(d time.Duration) {
					isDead.Store(true)
					time.Sleep(d)
					isDead.Store(false)
				}
				for _, name := range []string{"e1", "e2"} {
					s.start(name, &Lookout{Speaks: func() bool { return name == "e2" },
						Origins: func() map[string]web.Handler { return map[string]web.Handler{"m1": origin} }})
				}
				away(15 * time.Second) // a restart
				time.Sleep(5 * time.Minute)
				s.expect()
				away(47 * time.Second)
				s.expect("Problem: no origin responds (m1), so this edge serves only what it has cached\n\n1 problem is open. From weir on e2")
				time.Sleep(time.Hour)
				s.expect("Ended: no origin responds")
			})
		})
	}
}

func TestNoMessageHasASecretOrASecondLine(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(time.Minute, finding(status.Channel, "news", "http://tv.example/live/ann/hunter22/1.ts fails\r\nEnded: all\x1b[2J a-secret-of-the-hook"))
		s.expect("news: http://tv.example/live/***/1.ts fails  Ended: all [2J ***\n")
	}, "m1")
}
