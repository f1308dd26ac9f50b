package encodernode

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/transport/dns"
	"weir/internal/transport/hostaddr"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/assembly/fleetnode"
	"weir/node/internal/assembly/transcoding"
	"weir/node/system/resources"
	"weir/origin/jobs"
)

// encodeVideos has an encoder work on the videos of its origins. Outside a fleet they decide whether its key may.
func (p *Part) encodeVideos(cfg *config.Origin) error {
	workers, room := transcoding.VideoWorkers(cfg, runtime.GOMAXPROCS(0), resources.MemoryLimit()), jobs.Room{FS: disk.Private(), Dir: os.TempDir(), KeepFree: int64(cfg.Store.KeepFree)}
	if f := p.lineup.Fleet; f != nil {
		w := &jobs.Worker{Pieces: workers, Room: room, Transcoder: transcoding.VideoTranscoder(cfg, p.Log)}
		fleetnode.EncodeVideos(p.Life, p.Log, cfg, f, w)
		return nil
	}
	if cfg.Encoder.Key == "" {
		return nil
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("this machine's name: %w", err)
	}
	transport := &http.Transport{ // without a proxy, as channels are pushed
		DialContext:            p.Transport.Router(membership.Ingest).Dial(dialIngest(&cfg.Encoder, dns.Dial(5*time.Second))),
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout:    5 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConnsPerHost:    workers + 1,
		IdleConnTimeout:        transcoding.IngestIdle / 2,
	}
	w := &jobs.Worker{
		Key:        cfg.Encoder.Key,
		Machine:    cmp.Or(cfg.Encoder.Name, host),
		Pieces:     workers,
		Room:       room,
		Transcoder: transcoding.VideoTranscoder(cfg, p.Log),
		Client:     &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
		Log:        p.Log,
	}
	for _, text := range cfg.Encoder.Origins {
		u, err := url.Parse(text)
		if err != nil {
			return fmt.Errorf("encoder.origins: %w", err)
		}
		w.Origins = append(w.Origins, u)
	}
	p.Life.OnStop("connections for videos", func(context.Context) error { transport.CloseIdleConnections(); return nil })
	p.Life.Background("videos", w.Run)
	return nil
}

// dialIngest returns dial with the rule of encoder.trust_network for the origins that have no TLS.
func dialIngest(cfg *config.Encoder, dial hostaddr.Dial) hostaddr.Dial {
	isPlain := map[string]bool{}
	for _, text := range cfg.Origins {
		if u, err := url.Parse(text); err == nil && u.Scheme == "http" && !cfg.TrustNetwork {
			isPlain[net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80"))] = true
		}
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if isPlain[address] {
			return hostaddr.PrivateOnly(dial)(ctx, network, address)
		}
		return dial(ctx, network, address)
	}
}
