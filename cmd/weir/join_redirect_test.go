package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"weir/bench/fixture/testca"
	"weir/bench/tier"
)

// startsAt returns a function that tells at which host a player ends that requests a channel at a site.
func startsAt(site string, trust *tls.Config) func() string {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}
	return func() string {
		resp, err := client.Get(site + "/live/news/index.m3u8")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		return "at " + resp.Request.URL.Host
	}
}

func TestAJoinedEdgeTakesViewersWithoutAnyConfig(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve", "--public")
	edge := newMember(t).start("join", first.invite("edge"), "--name", "edge2", "--zone", "ams")
	newMember(t).start("join", first.invite("edge"), "--name", "edge3", "--zone", "ams", "--public-host", "127.0.0.3") // it does not listen there
	first.says("they go to edge2 at http://"+edge.address("viewers"), "cluster", "status")
	first.says("none go to edge3; http://127.0.0.3", "cluster", "status")

	viewer := startsAt("http://"+first.address("viewers"), nil)
	here, there := "at "+first.address("viewers"), "at "+edge.address("viewers")
	first.until(here, viewer)
	first.do("settings", "set", "steering.zones={zone: ams, networks: [127.0.0.0/8]}")
	first.until(there, viewer)
	first.do("settings", "unset", "steering.zones")
	first.until(here, viewer)
	first.do("cluster", "drain")
	first.until(there, viewer)
	first.do("settings", "set", "steering.redirect=false")
	first.until(here, viewer)
	first.do("settings", "unset", "steering.redirect")
	first.until(there, viewer)
	edge.kill()
	first.until(here, viewer)

	first.refuses("{name} or {address}", "settings", "set", "steering.host_pattern=*.example.com")
	first.refuses("countries_file", "settings", "set", "steering.zones={zone: ams, countries: nl}")
	newMember(t).cannotJoin("--public-host", first.invite("edge"), "--public-host", "https://edge4.example.com/")
}

func TestAJoinedEdgeGetsACertificateForItsAddress(t *testing.T) {
	tier.Long(t)
	f := func(port, listener, profile string) {
		t.Helper()
		var open atomic.Pointer[string] // the one listener that the CA reaches
		started := make(chan struct{})
		ca := testca.Start(t, testca.Options{Profile: profile, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != "127.0.0.1:"+port {
				return nil, net.ErrClosed
			}
			select {
			case <-started:
				return new(net.Dialer).DialContext(ctx, network, *open.Load())
			case <-t.Context().Done():
				return nil, net.ErrClosed
			}
		}})
		first, file := newMember(t), filepath.Join(t.TempDir(), "weir.yaml")
		first.must(os.WriteFile(file, fmt.Appendf(nil, "edge: {tls: {acme: {ca: %q, ca_file: %q, agree_terms: true}}}", ca.URL, ca.CAFile), 0o600))
		first.start("serve", "--public", "--config", file, "--domain", "tv.example.com", "--https", "127.0.0.1:0")
		open.Store(new(first.address(listener)))
		close(started)
		first.log.await(t, "certificate in force")
		edge := newMember(t).start("join", first.invite("edge"), "--https", "127.0.0.1:0", "--public-host", "127.0.0.1")
		there := "at " + edge.address("viewers_tls")
		edge.until(there, startsAt("https://"+edge.address("viewers_tls"), &tls.Config{RootCAs: ca.Roots}))
		first.do("cluster", "drain")
		first.until(there, startsAt("https://"+first.address("viewers_tls"), &tls.Config{RootCAs: ca.Roots, ServerName: "tv.example.com"}))
		if named := ca.WithProfile.Load(); (named > 0) != (profile != "") {
			t.Errorf("%d orders name a profile, and the CA offers %q", named, profile)
		}

		// The next machine at that address needs no CA.
		first.until("127.0.0.1.pem", func() string {
			spares, err := filepath.Glob(filepath.Join(first.state, "*", "acme", "spares", "*"))
			return fmt.Sprint(spares, err)
		})
		edge.kill()
		ca.Away.Store(true)
		next := newMember(t).start("join", first.invite("edge", "--reusable"), "--name", "next", "--https", "127.0.0.1:0", "--public-host", "127.0.0.1")
		next.until("at "+next.address("viewers_tls"), startsAt("https://"+next.address("viewers_tls"), &tls.Config{RootCAs: ca.Roots}))
	}
	f("80", "viewers", "shortlived")
	f("443", "viewers_tls", "")
}
