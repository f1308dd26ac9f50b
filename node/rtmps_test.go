package node

import (
	"crypto/tls"
	"crypto/x509"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/node/config"
)

// rtmpsCertificate returns the certificate that a publisher gets for a name; nil: none.
func rtmpsCertificate(n *running, name string) *x509.Certificate {
	c, err := tls.Dial("tcp", n.Addrs().RTMPS, &tls.Config{ServerName: name, InsecureSkipVerify: true, NextProtos: []string{"rtmp"}})
	if err != nil {
		return nil
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0]
}

// FFmpeg verifies the origin's certificate, and needs none of its own although edges do.
func TestFFmpegPublishesByRTMPS(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	newAuthority(t, dir, "ca").pair("origin", "localhost", time.Now().Add(time.Hour))
	loaded, _, err := config.LoadOrigin(write(t, filepath.Join(dir, "origin.yaml"),
		`tls: {listen: "127.0.0.1:0", cert_file: origin.pem, key_file: origin.key, client_ca_file: ca.pem}`))
	if err != nil {
		t.Fatal(err)
	}
	cfg := originConfig()
	cfg.TLS, cfg.Ingest.RTMPS = loaded.TLS, "127.0.0.1:0"
	o := newOperator(t, cfg)
	ffmpeg := func(url string, options ...string) *exec.Cmd {
		args := strings.Fields("-nostdin -re -f lavfi -i testsrc2=size=160x90 -c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 25 -f flv")
		return exec.CommandContext(t.Context(), "ffmpeg", append(append(args, options...), url)...)
	}
	address := strings.Replace(o.Addrs().RTMPS, "127.0.0.1", "localhost", 1)
	if ffmpeg("rtmp://"+address+"/live/c").Run() == nil {
		t.Error("plain RTMP was accepted")
	}
	eventually(t, "advice in the log", func() bool { return strings.Contains(o.log.String(), "must start with rtmps://") })
	obs := ffmpeg("rtmps://"+address+"/live/c", "-tls_verify", "1", "-ca_file", filepath.Join(dir, "ca.pem"))
	if err := obs.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = obs.Wait() })
	o.sees("live, on_air")
	if n := o.counter(t, "weir_publish_connections", "protocol", "rtmps"); n != 1 {
		t.Errorf("%v connections", n)
	}
}

// Neither an origin nor an encoder needs tls.listen for RTMPS.
func TestReloadChangesTheCertificateOfRTMPS(t *testing.T) {
	for kind, open := range map[string]func(Options[config.Origin]) (*Node, error){"origin": NewOrigin, "encoder": NewEncoder} {
		dir := t.TempDir()
		ca := newAuthority(t, dir, "ca")
		var want *x509.Certificate
		read := func() (*config.Origin, error) {
			c := originConfig()
			c.Ingest.RTMPS, c.Encoder.Hardware = "127.0.0.1:0", "off"
			if kind == "encoder" {
				c.Encoder.Origins = []string{"http://127.0.0.1:1"} // it has no channel to push
			}
			name := map[bool]string{true: "first", false: "second"}[want == nil]
			want = ca.pair(name, "tv.example", time.Now().Add(time.Hour))
			c.TLS.CertFile, c.TLS.KeyFile = filepath.Join(dir, name+".pem"), filepath.Join(dir, name+".key")
			return c, nil
		}
		cfg, _ := read()
		log, reg := &record{}, prometheus.NewRegistry()
		node, err := open(Options[config.Origin]{Config: cfg, Reread: read, Registry: reg, Log: log.logger()})
		if err != nil {
			t.Fatal(err)
		}
		n := start(t, node, log, reg)
		if !want.Equal(rtmpsCertificate(n, "tv.example")) {
			t.Errorf("%s: a publisher does not get the certificate", kind)
		}
		first := want
		if _, err := n.Reload(); err != nil || want == first || !want.Equal(rtmpsCertificate(n, "tv.example")) {
			t.Errorf("%s: a publisher does not get the new certificate: %v", kind, err)
		}
	}
}
