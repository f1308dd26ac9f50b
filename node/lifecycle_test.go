package node

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/disk"
	"weir/node/config"
)

// A reload hangs, since the disk with the config does, and an issuer begins to sign with another key:
// viewers who bought their tokens a moment ago are served. The reload ends, and they still are.
func TestNewKeysDoNotWaitForAReload(t *testing.T) {
	media, _ := webServer(t, "media")
	i := newKeyPublisher(t, "k1")
	reading, answers := make(chan struct{}), make(chan struct{})
	login := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if i.times() == 1 { // the second time, after the first reload
			<-reading
			i.add("k2")
		}
		i.ServeHTTP(w, r)
	}))
	defer login.Close()
	cfg := edgeConfig(media)
	cfg.Tokens.KeySets = []config.KeySet{{URL: login.URL + "/.well-known/jwks.json", Issuer: "shop"}}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) {
		reloads := 0
		o.Reread = func() (*config.Edge, error) {
			reloads++
			if reloads == 2 {
				close(reading)
				<-answers
			}
			next := *cfg
			return &next, nil
		}
	})
	plays := func(id string) {
		t.Helper()
		if status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+i.token(id, "/")+"/live/a.ts"); status != 200 {
			t.Errorf("%s: %d %s", id, status, text)
		}
	}
	plays("k1")
	if _, err := e.Reload(); err != nil {
		t.Fatal(err)
	}
	reloaded := make(chan error, 1)
	go func() { _, err := e.Reload(); reloaded <- err }()
	<-reading
	eventually(t, "the new key is in force", func() bool {
		if i.times() < 2 {
			return false
		}
		status, _ := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+i.token("k2", "/")+"/live/a.ts")
		return status == 200
	})
	close(answers)
	if err := <-reloaded; err != nil {
		t.Error(err)
	}
	plays("k2")
}

// What runs in the background may hang on a disk that does not answer: a node that is told to stop
// leaves it behind, takes down all else, and says so.
func TestStopAbandonsHangingTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &record{}
		n, err := newNode(&Options[config.Edge]{Config: config.DefaultEdge(), Log: log.logger()})
		if err != nil {
			t.Fatal(err)
		}
		n.drain = func() config.Drain { return config.Drain{Timeout: time.Minute} }
		answers := make(chan struct{})
		closed := false
		n.core.Life.OnStop("store", func(context.Context) error { closed = true; return nil })
		for _, name := range []string{"countries", "certificates", "revocations"} {
			n.core.Life.Background(name, func(context.Context) error { <-answers; return nil })
		}
		ctx, stop := context.WithCancel(t.Context())
		stop()
		began := time.Now()
		if err := n.Run(ctx); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > 5*time.Second || !closed || strings.Count(log.String(), "abandoned") != 3 {
			t.Errorf("it took %v, closed: %v\n%s", took, closed, log)
		}
		close(answers)
	})
}

// The same for what the edge knows of purges, which it writes down at its end.
func TestEdgeStopsWhenDiskHangs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	cfg := edgeConfig("http://" + unusedAddr(t))
	cfg.Cluster.Secret, cfg.Cache.Disk.Dir = "cluster-secret-16", t.TempDir()
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.ledgerDisk = hangingDisk{disk.Private(), t.Context().Done()} })
	e.stop()
	if err := e.wait(t); err != nil || !regexp.MustCompile(`step="ledger and peers" .*abandoned(?s).*step=cluster `).MatchString(e.log.String()) {
		t.Errorf("%v\n%s", err, e.log)
	}
}

// A hangingDisk creates no file, and responds only at the end of the test.
type hangingDisk struct {
	disk.FS
	end <-chan struct{}
}

func (d hangingDisk) Create(string) (disk.File, error) {
	<-d.end
	return nil, os.ErrDeadlineExceeded
}
