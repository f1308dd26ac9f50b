// Package transcoding has what both an origin and an encoder set up around FFmpeg: the listeners and keys of publishers,
// FFmpeg's limits, and the workers for videos.
package transcoding

import (
	"context"
	"crypto/tls"
	"fmt"
	"time"

	"weir/encoder/publish"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/titles/publishers"
)

// FollowPublishers puts the keys of a store in force, and their changes while the node runs.
func FollowPublishers(n *core.Node, keys *publishers.Keys, store records.Store, cfg *config.Origin) error {
	err := keys.Follow(publishers.Store{Records: store, Open: !cfg.Ingest.Keyed(), Lasts: cfg.DatabaseURL() != "" || cfg.RecordsFile() != ""})
	n.Life.Background("publishers' keys", func(ctx context.Context) error { return keys.Run(ctx, n.Log) })
	return err
}

// spareConns is how many connections there may be beside one for each channel: an encoder reconnects before its old
// connection has timed out.
const spareConns = 200

// ServePublishers serves the listeners that encoders push to by RTMP, RTMPS and SRT, if there are any. RTMPS has the
// certificates of v, or else those of an edge in the node; ofEdge is nil without one.
func ServePublishers(n *core.Node, all *config.Origin, g *publishers.Gate, v *listeners.Viewers, ofEdge func() *tls.Config) error {
	cfg := &all.Ingest
	o := publish.Options{Admit: g.Admit, Take: g.Take, MaxConns: cfg.MaxChannels + spareConns, StallTimeout: cfg.StallTimeout, Latency: cfg.SRT.Latency, Passphrase: cfg.SRT.Passphrase, Log: n.Log, Registerer: n.Registry}
	if address := cfg.RTMPAddress(); address != "" {
		r, err := publish.NewRTMP(o)
		if err != nil {
			return err
		}
		if n.Addrs.RTMP, err = serveRTMP(n, "ingest.rtmp", address, r); err != nil {
			return err
		}
	}
	if address := cfg.RTMPSAddress(); address != "" {
		certificates := func() *tls.Config { return v.Certificates.Config() }
		if v.Certificates == nil && len(all.TLS.Pairs()) == 0 && ofEdge != nil {
			certificates = ofEdge
		} else if v.Certificates == nil { // no viewer needs them, and no listener answers the challenges of ACME
			files := all.TLS
			files.ACME = config.ACME{}
			if err := v.OpenCertificates(listeners.Identity{TLS: &files}, n.Log, n.Registry); err != nil {
				return err
			}
			n.Life.Background("certificates", v.Certificates.Run)
		}
		r, err := publish.NewRTMPS(o, func() *tls.Config { return publisherTLS(certificates()) })
		if err != nil {
			return err
		}
		if n.Addrs.RTMPS, err = serveRTMP(n, "ingest.rtmps", address, r); err != nil {
			return err
		}
	}
	if address := cfg.SRTAddress(); address != "" {
		r, err := publish.NewSRT(o)
		if err != nil {
			return err
		}
		ln, err := r.Listen(address)
		if err != nil {
			return fmt.Errorf("ingest.srt.listen: %w", err)
		}
		n.Addrs.SRT = ln.Addr().String()
		n.Life.OnStop("SRT socket", func(context.Context) error { ln.Close(); return nil })
		n.Life.Background("SRT listener", func(ctx context.Context) error { return r.Serve(ctx, ln) })
	}
	return nil
}

// serveRTMP serves r at the address of a config key, and returns the address that it is bound to.
func serveRTMP(n *core.Node, key, address string, r *publish.RTMP) (string, error) {
	ln, err := n.Sockets.Listen(key, address)
	if err != nil {
		return "", fmt.Errorf("%s: %w", key, err)
	}
	n.Life.OnStop(key+" socket", func(context.Context) error { _ = ln.Close(); return nil })
	n.Life.Background(key+" listener", func(ctx context.Context) error { return r.Serve(ctx, ln) })
	return ln.Addr().String(), nil
}

// publisherTLS returns a config with the certificates of the viewers' one. Publishers speak no HTTP, resume no
// sessions, and show a stream key where edges show a certificate.
func publisherTLS(viewers *tls.Config) *tls.Config {
	return &tls.Config{Certificates: viewers.Certificates, GetCertificate: viewers.GetCertificate, MinVersion: viewers.MinVersion, SessionTicketsDisabled: true}
}

// SamePublishers reports whether a reload kept the list, which it does where nothing in it changed.
func SamePublishers(old, new []config.Publisher) bool {
	return len(old) == len(new) && (len(new) == 0 || &old[0] == &new[0])
}

// IngestIdle is how long an encoder may keep a connection open between two segments.
const IngestIdle = 2 * time.Minute
