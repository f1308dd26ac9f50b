package textfile

import (
	"bytes"
	"errors"
	"regexp"
	"strings"
)

// A block of PEM as people paste it: indented, on one line, with \n for line breaks as in JSON
// and environment variables, or in lower case. No five hyphens are within it: it may follow one
// that was cut off.
var block = regexp.MustCompile(`(?is)-----\s*BEGIN ([A-Z0-9 ]+?)\s*-----((?:-{0,4}[^-])*)-----\s*END ([A-Z0-9 ]+?)\s*-----`)

// PEM returns the blocks in text as encoding/pem reads them (RFC 7468). The error says why there
// are none.
func PEM(text []byte) ([]byte, error) {
	text = UTF8(text)
	found := block.FindAllSubmatch(text, -1)
	if found == nil {
		return nil, noPEM(text)
	}
	var b bytes.Buffer
	for _, m := range found {
		body := strings.NewReplacer(`\r`, "", `\n`, "\n").Replace(string(m[2]))
		lines := strings.FieldsFunc(body, func(r rune) bool { return r == '\n' || r == '\r' })
		b.WriteString("-----BEGIN " + strings.ToUpper(string(m[1])) + "-----\n")
		for _, line := range lines {
			line = strings.TrimSpace(line)
			if line == "" {
				continue
			}
			if !strings.Contains(line, ":") { // else a header, as of a key with a password
				line = strings.Join(strings.Fields(line), "")
			}
			b.WriteString(line + "\n")
		}
		b.WriteString("-----END " + strings.ToUpper(string(m[3])) + "-----\n")
	}
	return b.Bytes(), nil
}

// IsPEM reports whether text is meant to be PEM.
func IsPEM(text []byte) bool { return bytes.Contains(bytes.ToUpper(UTF8(text)), []byte("-----BEGIN")) }

// noPEM names what text is instead.
func noPEM(text []byte) error {
	text = bytes.TrimSpace(text)
	switch {
	case len(text) == 0:
		return errors.New("the file is empty")
	case IsPEM(text):
		return errors.New("the PEM block is cut off: its last line is -----END ...-----")
	case text[0] == 0x30 && (len(text) < 2 || text[1] >= 0x80 || text[1] < ' '):
		return errors.New("the file is binary (DER or PKCS #12): openssl x509 -inform der, openssl pkey or openssl pkcs12 makes PEM of it")
	case bytes.HasPrefix(text, []byte("ssh-")) || bytes.HasPrefix(text, []byte("ecdsa-sha2-")):
		return errors.New("a public key of OpenSSH: ssh-keygen -e -m PKCS8 -f FILE makes PEM of it")
	case bytes.Contains(text, []byte("BEGIN ")):
		return errors.New("the first line of a PEM block has five plain hyphens on each side: -----BEGIN ...-----")
	case bytes.HasPrefix(text, []byte("MI")), bytes.HasPrefix(text, []byte("MF")), bytes.HasPrefix(text, []byte("MC")):
		return errors.New("no PEM block found: the lines -----BEGIN ...----- and -----END ...----- round it are missing")
	}
	return errors.New("no PEM block found: it begins with a line -----BEGIN ...-----")
}
