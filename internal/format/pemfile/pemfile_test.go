package pemfile

import (
	"bytes"
	"encoding/pem"
	"strings"
	"testing"
)

var good = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: bytes.Repeat([]byte("0123456789"), 9)}))

// A chain keeps all its certificates, whichever editor saved its parts.
func TestAllBlocksAreRead(t *testing.T) {
	f := func(file string, want int) {
		t.Helper()
		text, err := Text([]byte(file))
		got := 0
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			got++
		}
		if err != nil || got != want {
			t.Errorf("%q: %d blocks, %v", file, got, err)
		}
	}
	f(good, 1)
	f("\uFEFF"+good+"\uFEFF"+good, 2)
	f("Bag Attributes\n  friendlyName: x\n"+good, 1)
	f("# "+strings.ReplaceAll(good, "\n", "\n# ")+"\n"+good, 1)
	f(strings.ReplaceAll(good, "\n", "\r\n"), 1)
	f(strings.ReplaceAll(good, "\n", " \n\n"), 1)
}

// An operator who names the wrong file, or has pasted a key badly, learns what to change.
func TestTheErrorNamesTheCause(t *testing.T) {
	f := func(file, want string) {
		t.Helper()
		if _, err := Text([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
	f(" \r\n", "empty")
	f(good+good[:60]+"\n"+good, "line 5: the PEM block is cut off")
	f(strings.TrimSpace(good)+good, "line 4: two PEM blocks meet") // cat, where the first file has no last line break
	f(strings.ReplaceAll(good, "\n", " "), "on one line")
	f(strings.ReplaceAll(good, "\n", `\n`), `\n in the place`)
	f("  "+good, "not even blanks")
	f(strings.ReplaceAll(good, "\n", "\n    "), "indented")
	f(strings.ToLower(good), "in capitals")
	f(strings.Replace(good, "MDEy", "%", 1), "no base64")
	f("\x30\x82\x01\x0a\x02\x82", "DER")
	f("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 ann@host", "ssh-keygen")
	f("—–BEGIN PUBLIC KEY—–\nMDEy\n—–END PUBLIC KEY—–", "hyphens")
	f("MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE", "-----BEGIN")
	f("no pem", "no PEM block")
}
