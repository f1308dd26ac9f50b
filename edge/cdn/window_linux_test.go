package cdn

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/edge/cdn/signature"
)

// BenchmarkSignedWindow reports the CPU time to sign and gzip the first version of a whole playlist and each further one,
// and its gzipped bytes with and without signatures.
func BenchmarkSignedWindow(b *testing.B) {
	asPEM := func(key any, err error) string {
		if err != nil {
			b.Fatal(err)
		}
		der, _ := x509.MarshalPKCS8PrivateKey(key) // the signer refuses an empty one
		return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	}
	secret := strings.Repeat("k", 64)
	for _, p := range []Provider{
		{Name: "weir", Kind: signature.Weir, Key: secret},
		{Name: "bunny", Kind: signature.Bunny, Key: secret},
		{Name: "ecdsa", Kind: signature.CloudFront, KeyID: "K2JCJMDEHXQW5F", Key: asPEM(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))},
		{Name: "rsa", Kind: signature.CloudFront, KeyID: "K2JCJMDEHXQW5F", Key: asPEM(rsa.GenerateKey(rand.Reader, 2048))},
	} {
		p.Site, p.Use = "https://cdn.example.com", Always
		for _, window := range []time.Duration{30 * time.Second, 10 * time.Minute, 2 * time.Hour} {
			b.Run(p.Name+"/"+window.String(), func(b *testing.B) { benchmarkWindow(b, p, window) })
		}
	}
}

func benchmarkWindow(b *testing.B, p Provider, window time.Duration) {
	edge := &signingEdge{Set: New(Options{})}
	commit, err := edge.Prepare([]Provider{p})
	if err != nil {
		b.Fatal(err)
	}
	commit()
	edge.approve(edge.entries[0], &edge.entries[0].Provider, 0, "")
	c, v := &channel{lasts: 2 * time.Second, window: int(window / (2 * time.Second))}, placedNow(0)
	start := time.Now().Add(-6 * time.Hour)
	grow := func() { c.dates = append(c.dates, start.Add(time.Duration(len(c.dates))*c.lasts)) }
	for range c.window {
		grow()
	}
	var signed, unsigned int64
	signNext := func() time.Duration {
		grow()
		text, before := c.playlist(false), cpuTime(b)
		signed = edge.sign(text, v, NoChange).Gzipped().Len()
		spent := cpuTime(b) - before
		unsigned = compress(text).Len()
		return spent
	}
	first, further := signNext(), time.Duration(0)
	for b.Loop() {
		further += signNext()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(first.Seconds()*1000, "ms/first")
	b.ReportMetric(further.Seconds()*1000/float64(b.N), "ms/further")
	b.ReportMetric(float64(signed), "B/signed")
	b.ReportMetric(float64(unsigned), "B/unsigned")
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
