// Package pemfile checks a file of keys or certificates before encoding/pem reads it.
//
// encoding/pem skips what it cannot read, and so a chain would lose a certificate in silence. This package promises
// that no block is lost, and that an error names the cause and quotes nothing of the file. It repairs nothing.
package pemfile

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"

	"weir/internal/format/textfile"
)

// begin matches up to the start of each block that is not commented out, also of a damaged one.
var begin = regexp.MustCompile(`(?im)^[^#\n]*?-----\s*BEGIN`)

// Is reports whether a file is meant to be PEM.
func Is(file []byte) bool {
	return bytes.Contains(bytes.ToUpper(textfile.UTF8(file)), []byte("-----BEGIN"))
}

// Text returns a file in UTF-8, if it has blocks and encoding/pem reads each of them.
func Text(file []byte) ([]byte, error) {
	text := textfile.UTF8(file)
	if at := bytes.Index(text, []byte("----------BEGIN")); at >= 0 {
		return nil, fmt.Errorf("line %d: two PEM blocks meet: put a line break before -----BEGIN", lineAt(text, at))
	}
	starts := begin.FindAllIndex(text, -1)
	if starts == nil {
		return nil, whatElse(bytes.TrimSpace(text))
	}
	for i, start := range starts {
		end := len(text)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}
		if block, _ := pem.Decode(text[start[0]:end]); block == nil {
			return nil, fmt.Errorf("line %d: %s", lineAt(text, start[0]), damage(text[start[0]:end]))
		}
	}
	return text, nil
}

func lineAt(text []byte, at int) int { return 1 + bytes.Count(text[:at], []byte("\n")) }

// damage says why encoding/pem does not read a block.
func damage(block []byte) string {
	first, _, _ := bytes.Cut(block, []byte("\n"))
	switch {
	case bytes.Contains(first, []byte(`\n`)):
		return `the PEM block has \n in the place of its line breaks`
	case bytes.Contains(first, []byte("-----END")):
		return "the PEM block is on one line: -----BEGIN ...----- and -----END ...----- each need a line of their own"
	case !bytes.HasPrefix(first, []byte("-----BEGIN ")):
		return "the first line of a PEM block begins with -----BEGIN in capitals, and has nothing before that, not even blanks"
	case !bytes.Contains(block, []byte("-----END ")):
		return "the PEM block is cut off: its last line is -----END ...-----"
	case !bytes.Contains(block, append([]byte("\n-----END "), bytes.TrimSpace(first[len("-----BEGIN "):])...)):
		return "the last line of the PEM block is indented, or does not match its first line"
	}
	return "what stands between the lines BEGIN and END is no base64: was it cut off?"
}

// whatElse names what a text without blocks is.
func whatElse(text []byte) error {
	begins := func(s string) bool { return bytes.HasPrefix(text, []byte(s)) }
	switch {
	case len(text) == 0:
		return errors.New("the file is empty")
	case text[0] == 0x30 && (len(text) < 2 || text[1] >= 0x80 || text[1] < ' '):
		return errors.New("the file is binary (DER or PKCS #12): openssl x509 -inform der, openssl pkey or openssl pkcs12 makes PEM of it")
	case begins("ssh-"), begins("ecdsa-sha2-"):
		return errors.New("a public key of OpenSSH: ssh-keygen -e -m PKCS8 -f FILE makes PEM of it")
	case bytes.Contains(text, []byte("BEGIN ")):
		return errors.New("the first line of a PEM block has five plain hyphens on each side: -----BEGIN ...-----")
	case begins("MI"), begins("MF"), begins("MC"):
		return errors.New("no PEM block found: the lines -----BEGIN ...----- and -----END ...----- round it are missing")
	}
	return errors.New("no PEM block found: it begins with a line -----BEGIN ...-----")
}
