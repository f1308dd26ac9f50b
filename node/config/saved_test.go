package config

import (
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"weir/internal/transport/certificate"
	"weir/token"
)

// editors are ways in which the same text is saved.
var editors = map[string]func(string) string{
	"Notepad": func(s string) string { return "\uFEFF" + strings.ReplaceAll(s, "\n", "\r\n") },
	"PowerShell": func(s string) string {
		return utf16File("\uFEFF"+strings.ReplaceAll(s, "\n", "\r\n"), binary.LittleEndian)
	},
	"big-endian": func(s string) string { return utf16File("\uFEFF"+s, binary.BigEndian) },
	"blanks":     func(s string) string { return "\n \n" + strings.ReplaceAll(s, "\n", " \t\n") + "\n\n" },
}

func utf16File(s string, order binary.AppendByteOrder) string {
	var out []byte
	for _, u := range utf16.Encode([]rune(s)) {
		out = order.AppendUint16(out, u)
	}
	return string(out)
}

// Every file that a config names says the same whichever editor saved it, like the config itself.
func TestFilesMeanTheSameWhicheverEditorSavedThem(t *testing.T) {
	private, public, err := token.GenerateKey(token.ES256, "k1")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	template := x509.Certificate{DNSNames: []string{"edge.example"}, NotBefore: now, NotAfter: now.Add(30 * 24 * time.Hour)}
	pair, err := certificate.New(&template, nil)
	if err != nil {
		t.Fatal(err)
	}
	cert := string(pair.CertPEM)
	key := string(pair.KeyPEM)
	files := map[string]string{
		"k1.pem": string(private), "k1.pub.pem": string(public), "cert.pem": cert, "key.pem": key,
		"secret": "# now\nedges 0123456789abcdef\n", "clients": "# shops\nshop 4f1c2b9a8e7d6c5b path=/live/ ttl=4h\n",
		"address.secret": "base64:" + strings.Repeat("A", 43) + "=\n", "keys": "studio 4f1c2b9a8e7d sport-*,news\n", "pull": "edges 4f1c2b9a8e7d\n",
		"edge.yaml": `origins: [http://o:8080]
origin_key_file: DIR/secret
admin: {token_file: DIR/secret}
cluster: {secret_file: DIR/secret}
hooks: {events: http://h:1, secret_file: DIR/secret}
tokens: {keys: [{id: k1, alg: ES256, file: DIR/k1.pub.pem}], address_key_file: DIR/address.secret}
issue: {key: {id: k1, alg: ES256, file: DIR/k1.pem}, clients_file: DIR/clients}
tls: {listen: ":8443", cert_file: DIR/cert.pem, key_file: DIR/key.pem}
`,
		"origin.yaml": "access: {mode: pull-key, keys_file: DIR/pull}\ningest: {keys_file: DIR/keys}\n",
	}
	load := func(saved func(string) string) string {
		dir := t.TempDir()
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(saved(strings.ReplaceAll(text, "DIR", dir))), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		e, _, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		o, _, err := LoadOrigin(filepath.Join(dir, "origin.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		raw, err := token.Sign(e.Issue.Key.Key, token.Claims{Expires: e.TLS.Certificate.Expires(), Paths: []string{"/"}})
		if err != nil {
			t.Fatal(err)
		}
		v, err := token.New(e.Tokens.Options())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := v.Verify(raw); err != nil {
			t.Error(err)
		}
		return fmt.Sprintln(e.OriginKey, e.Admin.Token, e.Cluster.Secret, e.Hooks.Secret, e.Issue.Clients[0].Secret, e.Issue.Clients, e.TLS.Certificate,
			o.Access.Keys[0].Secret, o.Ingest.Publishers[0].Secret, o.Ingest.Publishers)
	}
	want := load(func(s string) string { return s })
	for name, saved := range editors {
		t.Run(name, func(t *testing.T) {
			if d := cmp.Diff(want, load(saved)); d != "" {
				t.Error(d)
			}
		})
	}
}

// A file that is not text at all is named as that.
func TestSecretsThatAreNoText(t *testing.T) {
	if _, err := ParseSecret("f", []byte("\x00\x01secret"), 8); err == nil || !strings.Contains(err.Error(), "save it as UTF-8") {
		t.Error(err)
	}
}

// A config may hold secrets, so its encoding is not guessed.
func TestAConfigInAnotherEncodingIsRefusedWithItsLine(t *testing.T) {
	dir := write(t, "edge.yaml", "origins: [http://o:1]\n# M\xfcnchen\n")
	if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); err == nil || !strings.Contains(err.Error(), ":2: this line is not UTF-8") {
		t.Error(err)
	}
	dir = write(t, "edge.yaml", utf16File("origins: [http://o:1]\n", binary.LittleEndian))
	if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); err == nil || !strings.Contains(err.Error(), ":1: this line is not UTF-8") {
		t.Error("UTF-16 without a byte order mark:", err)
	}
}

// Booleans are what people type, where one is wanted; elsewhere these words are text.
func TestBooleansAsPeopleWriteThem(t *testing.T) {
	f := func(text string, want bool) {
		t.Helper()
		dir := write(t, "edge.yaml", "origins: [http://o:1]\nname: "+text+"\nplaylists: {read: "+text+"}\n")
		c, _, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
		if err != nil || c.Playlists.Read != want || c.Name != strings.Trim(text, `"'`) {
			t.Errorf("%s: %v, %+v", text, err, c)
		}
	}
	for _, yes := range []string{"true", "True", "TRUE", "yes", "Yes", "on", "ON", "y", `"true"`, `'Yes'`} {
		f(yes, true)
	}
	for _, no := range []string{"false", "False", "FALSE", "no", "No", "off", "OFF", "n", `"false"`} {
		f(no, false)
	}
	for _, neither := range []string{"1", "0", "maybe", `""`, "truee"} {
		dir := write(t, "edge.yaml", "origins: [http://o:1]\nplaylists: {read: "+neither+"}\n")
		if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); err == nil || !strings.Contains(err.Error(), "neither true nor false") {
			t.Errorf("%s: %v", neither, err)
		}
	}
}

// A directory of keys is edited by people, whose programs leave things behind: none of them is a
// key, and none takes the others down.
func TestLeftoversInADirectoryOfKeys(t *testing.T) {
	private, public, err := token.GenerateKey(token.ES256, "k1")
	if err != nil {
		t.Fatal(err)
	}
	key := string(public)
	dir := write(t, "edge.yaml", "origins: [http://o:1]\ntokens: {keys_dir: DIR}\n")
	keys := write(t, "k1.pem", string(private), "k1.pub.pem", key, "k1.pem~", key, "#k1.pem#", key, "k1.pem.bak", key, ".k1.pem.swp", "x", ".DS_Store", "\x00\x00\x00\x01Bud1", "Thumbs.db", "\xd0\xcf\x11\xe0")
	if err := os.Mkdir(filepath.Join(keys, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll("origins: [http://o:1]\ntokens: {keys_dir: DIR}\n", "DIR", keys)
	if err := os.WriteFile(filepath.Join(dir, "edge.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, warn, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
	if err != nil || len(c.Tokens.DirKeys) != 1 || c.Tokens.DirKeys[0].ID != "k1" || c.Tokens.DirKeys[0].CanSign() {
		t.Fatal(err, c)
	}
	if n := strings.Count(warn.Error(), "is ignored"); n != 4 {
		t.Errorf("%d are told: %v", n, warn)
	}
	_, another, err := token.GenerateKey(token.EdDSA, "k1")
	if err == nil {
		err = os.WriteFile(filepath.Join(keys, "k1.key"), another, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := LoadEdge(filepath.Join(dir, "edge.yaml")); err == nil || !strings.Contains(err.Error(), "another key with the id k1") {
		t.Error(err)
	}
}
