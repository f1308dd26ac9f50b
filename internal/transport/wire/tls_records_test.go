package wire

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// A recordClient makes and opens the records of TLS 1.3 by itself, with the secrets of a handshake. It shares no code
// with the server, and can send what crypto/tls never does.
type recordClient struct {
	net.Conn
	t       *testing.T
	in, out trafficKeys
	updates int // KeyUpdates of the server
}

type trafficKeys struct {
	secret []byte
	aead   cipher.AEAD
	iv     []byte
	seq    uint64
}

func expandLabel(secret []byte, label string, n int) []byte {
	b, _ := hkdf.Expand(sha256.New, secret, string([]byte{0, byte(n), byte(6 + len(label))})+"tls13 "+label+"\x00", n)
	return b
}

func newTrafficKeys(secret []byte) trafficKeys {
	block, _ := aes.NewCipher(expandLabel(secret, "key", 16))
	aead, _ := cipher.NewGCM(block)
	return trafficKeys{secret: secret, aead: aead, iv: expandLabel(secret, "iv", 12)}
}

func (k *trafficKeys) update() { *k = newTrafficKeys(expandLabel(k.secret, "traffic upd", 32)) }

func (k *trafficKeys) nonce() []byte {
	k.seq++
	return binary.BigEndian.AppendUint64(bytes.Clone(k.iv[:4]), binary.BigEndian.Uint64(k.iv[4:])^(k.seq-1))
}

// byteByByte keeps crypto/tls from reading behind the handshake.
type byteByByte struct{ net.Conn }

func (c byteByByte) Read(p []byte) (int, error) { return c.Conn.Read(p[:1]) }

func dialRecords(t *testing.T, addr, protocol string) *recordClient {
	raw, _ := dialRaw(t, addr)
	var log strings.Builder
	cfg := insecure(protocol)
	cfg.KeyLogWriter, cfg.ClientSessionCache = &log, tls.NewLRUClientSessionCache(1) // so that a ticket takes a number
	shake := tls.Client(byteByByte{raw}, cfg)
	if err := shake.Handshake(); err != nil {
		t.Fatal(err)
	}
	if shake.ConnectionState().CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
		tier.Unsupported(t, "this machine has no instructions for AES")
	}
	secrets := map[string][]byte{}
	for line := range strings.Lines(log.String()) {
		f := strings.Fields(line)
		secrets[f[0]], _ = hex.DecodeString(f[2])
	}
	return &recordClient{Conn: raw, t: t, in: newTrafficKeys(secrets["SERVER_TRAFFIC_SECRET_0"]), out: newTrafficKeys(secrets["CLIENT_TRAFFIC_SECRET_0"])}
}

const recordOfHandshake, recordOfData, keyUpdate = 22, 23, 24

func (c *recordClient) record(kind byte, text string) []byte {
	head := binary.BigEndian.AppendUint16([]byte{recordOfData, 3, 3}, uint16(len(text)+17))
	return c.out.aead.Seal(bytes.Clone(head), c.out.nonce(), append([]byte(text), kind), head)
}

// keyUpdate returns a KeyUpdate that asks the server for one of its own.
func (c *recordClient) keyUpdate() []byte {
	defer c.out.update()
	return c.record(recordOfHandshake, string([]byte{keyUpdate, 0, 0, 1, 1}))
}

// until opens records until their data ends with a text, and returns it.
func (c *recordClient) until(end string) (data []byte) {
	c.t.Helper()
	for !bytes.HasSuffix(data, []byte(end)) {
		head := make([]byte, 5)
		_, _ = io.ReadFull(c, head)
		sealed := make([]byte, binary.BigEndian.Uint16(head[3:]))
		_, _ = io.ReadFull(c, sealed)
		plain, err := c.in.aead.Open(nil, c.in.nonce(), sealed, head)
		if err != nil || len(plain) > 16<<10+1 {
			c.t.Fatalf("record %d of %d bytes, after %d updates: %v", c.in.seq-1, len(sealed), c.updates, err)
		}
		switch kind := plain[len(plain)-1]; {
		case kind == recordOfData:
			data = append(data, plain[:len(plain)-1]...)
		case kind == recordOfHandshake && plain[0] == keyUpdate:
			c.in.update()
			c.updates++
		}
	}
	return data
}

// Each record has the next number, whether a loop or crypto/tls makes it: behind a ticket, around KeyUpdates, and when
// the connection goes to fasthttp and back. A number that was used twice would give the key's secrets away.
func TestRecordsAreNumberedInOneSequence(t *testing.T) {
	for _, noShortcuts := range []bool{false, true} {
		body := strings.Repeat("segment ", 40000)
		_, addr := startTLS(t, TLSOptions{NoShortcuts: noShortcuts, FastOptions: FastOptions{Handler: immediateHandler(func(req *web.Request) *web.Response {
			return web.Text(200, body[:len(req.Query)*len(body)/4]+req.Path)
		})}})
		c, updates := dialRecords(t, addr, "http/1.1"), 0
		for i, host := range []string{"weir", "weir", "[::1]", "weir", "weir", "[::1]", "weir", "weir"} {
			if i%3 == 1 {
				_, _ = c.Write(c.keyUpdate())
				updates++
			}
			query := "abcd"[:i%5]
			_, _ = c.Write(c.record(recordOfData, "GET /end?"+query+" HTTP/1.1\r\nHost: "+host+"\r\n\r\n"))
			if _, got, _ := bytes.Cut(c.until("/end"), []byte("\r\n\r\n")); string(got) != body[:len(query)*len(body)/4]+"/end" || c.updates != updates {
				t.Fatalf("response %d: %d bytes, %d updates of %d", i, len(got), c.updates, updates)
			}
		}
	}
}

// A KeyUpdate in the middle of a segment takes its place behind the records that wait for a full socket.
func TestKeysChangeWhileRecordsWait(t *testing.T) {
	body := strings.Repeat("x", 4<<20) + "/end"
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: immediateHandler(func(*web.Request) *web.Response { return web.Text(200, body) })}})
	c := dialRecords(t, addr, "h2")
	_, _ = c.Write(c.record(recordOfData, wideRequest(t)))
	for range 5 {
		time.Sleep(20 * time.Millisecond)
		_, _ = c.Write(c.keyUpdate())
	}
	if got := c.until("/end"); len(got) < len(body) || c.updates != 5 {
		t.Errorf("%d bytes, %d updates", len(got), c.updates)
	}
}

// Between two bytes a client may send sixteen KeyUpdates. The loop serves other viewers while it works them off.
func TestAFloodOfKeyUpdatesDoesNotStopOthers(t *testing.T) {
	asked := make(chan string, 2)
	hold := make(chan struct{})
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Loops: 1, Handler: immediateHandler(func(req *web.Request) *web.Response {
		if req.Path == "/hold" { // the loop stands still until both have sent theirs
			hold <- struct{}{}
			<-hold
		} else {
			asked <- req.Path
		}
		return web.Text(200, "end")
	})}})
	holder, flooder, viewer := dialRecords(t, addr, "http/1.1"), dialRecords(t, addr, "http/1.1"), dialRecords(t, addr, "http/1.1")
	request := func(path string) string { return "GET " + path + " HTTP/1.1\r\nHost: weir\r\n\r\n" }
	var flood []byte
	for _, letter := range request("/flood/" + strings.Repeat("x", 60)) {
		for range 15 {
			flood = append(flood, flooder.keyUpdate()...)
		}
		flood = append(flood, flooder.record(recordOfData, string(letter))...)
	}
	_, _ = holder.Write(holder.record(recordOfData, request("/hold")))
	<-hold
	_, _ = flooder.Write(flood)
	_, _ = viewer.Write(viewer.record(recordOfData, request("/viewer")))
	hold <- struct{}{}
	if first := <-asked; first != "/viewer" {
		t.Errorf("%.6s was served first", first)
	}
	flooder.until("end")
}

// A record that comes byte by byte does not keep its connection beyond the time that a request has.
func TestARecordThatDripsIsCut(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{HeaderTimeout: time.Second, Handler: unreached(t)}})
	c := dialRecords(t, addr, "http/1.1")
	for _, b := range c.record(recordOfData, strings.Repeat("x", 80)) {
		if _, err := c.Write([]byte{b}); err != nil {
			return
		}
		time.Sleep(200 * time.Millisecond)
	}
	t.Error("it stayed for 20 s")
}
