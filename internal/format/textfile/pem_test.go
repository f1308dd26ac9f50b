package textfile

import (
	"bytes"
	"encoding/pem"
	"strings"
	"testing"
)

// A key that was pasted into a mail, an environment variable or a YAML file is the same key.
func TestPEMIsReadAsPeoplePasteIt(t *testing.T) {
	want := pem.Block{Type: "PUBLIC KEY", Bytes: bytes.Repeat([]byte("0123456789"), 9)}
	good := string(pem.EncodeToMemory(&want))
	f := func(text string, blocks int) {
		t.Helper()
		out, err := PEM([]byte(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
			return
		}
		for range blocks {
			b, rest := pem.Decode(out)
			out = rest
			if b == nil || b.Type != want.Type || !bytes.Equal(b.Bytes, want.Bytes) {
				t.Errorf("%q read as %+v", text, b)
				return
			}
		}
		if len(out) != 0 {
			t.Errorf("%q: %q is left", text, out)
		}
	}
	f(good, 1)
	f(good+good, 2)
	f("\uFEFF"+good+"\uFEFF"+good, 2)
	f(good[:60]+"\n"+good+good[:60], 1) // others were cut off
	f("Bag Attributes\n  friendlyName: x\n"+good, 1)
	f(strings.ReplaceAll(good, "\n", "\r\n"), 1)
	f(strings.ReplaceAll(good, "\n", "\r"), 1)
	f(strings.ReplaceAll(good, "\n", " \n\n"), 1)
	f(strings.ReplaceAll(good, "\n", "\n    "), 1)
	f(strings.ReplaceAll(good, "\n", " "), 1)
	f(strings.ReplaceAll(good, "\n", `\n`), 1)
	f(strings.NewReplacer("BEGIN PUBLIC KEY", "begin public key", "END PUBLIC KEY", "End Public Key").Replace(good), 1)
}

// A header, as a key with a password has it, stays what it is.
func TestPEMHeadersStay(t *testing.T) {
	text := "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nMDEy\n-----END RSA PRIVATE KEY-----\n"
	out, err := PEM([]byte(text))
	if b, _ := pem.Decode(out); err != nil || b == nil || b.Headers["Proc-Type"] != "4,ENCRYPTED" {
		t.Errorf("%v %q", err, out)
	}
}

// Whoever named the wrong file learns what it is.
func TestWhatIsNoPEMIsNamed(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if out, err := PEM([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v, want %q", text, out, err, want)
		}
	}
	f(" \r\n", "empty")
	f("-----BEGIN PUBLIC KEY-----\nMDEy\n", "cut off")
	f("\x30\x82\x01\x0a\x02\x82", "DER")
	f("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 ann@host", "ssh-keygen")
	f("—–BEGIN PUBLIC KEY—–\nMDEy\n—–END PUBLIC KEY—–", "hyphens")
	f("MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE", "-----BEGIN")
	f("no pem", "no PEM block")
}
