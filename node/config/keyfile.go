package config

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"weir/internal/format/pemfile"
	"weir/internal/format/textfile"
)

// A Secret is a line of a pull keys' file: NAME SECRET.
type Secret struct {
	Name   string
	Secret string
}

// String names the key without the secret, so that no log prints it.
func (s Secret) String() string { return s.Name }

// GoString is String, for %#v.
func (s Secret) GoString() string { return s.String() }

const (
	minSecret  = 8 // characters of a publisher's or pull key
	minCluster = 16
	minPeer    = 32 // any client that reaches peer.listen can test guesses of the key offline
	maxSecret  = 256

	maxClusterSecrets = 4
)

var (
	// A secret can stand behind "Bearer" as it is (token68, RFC 9110 section 11.2).
	secretText = regexp.MustCompile(`^[A-Za-z0-9._~+/-]+=*$`)
)

// ParseSecrets reads a pull keys' file: one NAME SECRET a line; # begins a
// comment. Errors name file and line, never a secret.
func ParseSecrets(file string, text []byte) ([]Secret, error) {
	var out []Secret
	names, secrets := map[string]int{}, map[string]int{}
	bad := eachLine(file, text, func(line int, f []string) error {
		if len(f) != 2 {
			return errorf("%d words instead of 2: a line is NAME SECRET, as in: edges 4f1c2b9a8e7d", len(f))
		}
		if err := checkPair(line, f[0], f[1], names, secrets); err != nil {
			return err
		}
		out = append(out, Secret{f[0], f[1]})
		return nil
	})
	return out, notEmpty(file, bad, len(out), "key", "NAME SECRET")
}

// ParseSecret reads a file that holds one secret of at least least characters:
// SECRET, or NAME SECRET so that a line of a keys file can be handed out as it
// is. # begins a comment.
func ParseSecret(file string, text []byte, least int) (string, error) {
	var out []string
	bad := eachLine(file, text, func(_ int, f []string) error {
		if len(f) > 2 {
			return errorf("%d words: the file holds one line, SECRET or NAME SECRET", len(f))
		}
		out = append(out, f[len(f)-1])
		return checkSecret(f[len(f)-1], least)
	})
	if len(bad) == 0 && len(out) != 1 {
		return "", Problems{{File: file, Text: fmt.Sprintf("has %d secrets: it must hold one, on one line", len(out))}}
	}
	if len(bad) > 0 {
		return "", bad
	}
	return out[0], nil
}

// ParseClusterSecrets reads the file of a cluster's secrets: one a line, SECRET
// or NAME SECRET, at most four. The first is used, the others are accepted.
func ParseClusterSecrets(file string, text []byte) ([]string, error) {
	return parseSecretList(file, text, minCluster)
}

// parsePeerKeys is ParseClusterSecrets for the longer keys of a pair of origins.
func parsePeerKeys(file string, text []byte) ([]string, error) {
	return parseSecretList(file, text, minPeer)
}

func parseSecretList(file string, text []byte, least int) ([]string, error) {
	var out []string
	bad := eachLine(file, text, func(line int, f []string) error {
		if len(f) > 2 {
			return errorf("%d words: a line is SECRET or NAME SECRET", len(f))
		}
		secret := f[len(f)-1]
		if err := checkSecret(secret, least); err != nil {
			return err
		}
		if slices.Contains(out, secret) {
			return errorf("a secret for the second time: the first line is used, the others are accepted, each once")
		}
		out = append(out, secret)
		if len(out) == maxClusterSecrets+1 {
			return errorf("more than %d secrets: take those away that no node uses any more", maxClusterSecrets)
		}
		return nil
	})
	if err := notEmpty(file, bad, len(out), "secret", "SECRET"); err != nil {
		return nil, err
	}
	return out, nil
}

// eachLine calls f with the words of every line that is not empty or a comment.
func eachLine(file string, text []byte, f func(line int, words []string) error) (bad Problems) {
	if bytes.IndexByte(text, 0) >= 0 {
		return Problems{{File: file, Text: "is not text in UTF-8, or in UTF-16 with a byte order mark: save it as UTF-8"}}
	}
	line := 0
	for l := range bytes.Lines(text) {
		line++
		s, _, _ := strings.Cut(string(l), "#")
		words := strings.Fields(s)
		if len(words) == 0 {
			continue
		}
		if err := f(line, words); err != nil {
			bad = append(bad, Problem{File: file, Line: line, Text: err.Error()})
		}
	}
	return bad
}

func notEmpty(file string, bad Problems, n int, what, form string) error {
	if len(bad) == 0 && n == 0 {
		bad = Problems{{File: file, Text: fmt.Sprintf("holds no %s: add a line %s", what, form)}}
	}
	if len(bad) > 0 {
		return bad
	}
	return nil
}

func checkPair(line int, name, secret string, names, secrets map[string]int) error {
	if err := checkName(name); err != nil {
		return err
	}
	if err := checkSecret(secret, minSecret); err != nil {
		return errorf("%s: %w", name, err)
	}
	if at, twice := names[name]; twice {
		return errorf("%s: given twice, first on line %d", name, at)
	}
	if at, twice := secrets[secret]; twice {
		return errorf("%s: the same secret as on line %d, so that the two could not be distinguished", name, at)
	}
	names[name], secrets[secret] = line, line
	return nil
}

func checkSecret(s string, least int) error {
	if len(s) < least || len(s) > maxSecret || !secretText.MatchString(s) {
		return errorf("a secret is %d to %d of A-Z a-z 0-9 . _ ~ + / - and = at its end, as openssl rand -hex 32 makes them", least, maxSecret)
	}
	return nil
}

// KeyID returns the name that a token key file gives its key where nothing
// else does: its base name less .pub, .pem, .key and the like.
func KeyID(file string) string {
	base := file[strings.LastIndexAny(file, `/\`)+1:]
	for {
		i := strings.LastIndexByte(base, '.')
		if i <= 0 || !slices.Contains([]string{".pub", ".pem", ".key", ".secret", ".txt"}, base[i:]) {
			return base
		}
		base = base[:i]
	}
}

// ReadFile returns the text of a small file, whichever editor saved it.
func ReadFile(name string) ([]byte, error) {
	s := newSource("")
	text, ok := s.readFile("", name, false)
	if !ok {
		return nil, s.bad
	}
	return text, nil
}

// readFile reads the text of a small file that a key names, whichever editor saved it. secret
// requests a warning if all users of the machine may read it.
func (s *source) readFile(key, file string, secret bool) ([]byte, bool) {
	text, ok := s.readBytes(key, file, secret)
	return textfile.UTF8(text), ok
}

// readPEM is readFile for keys and certificates.
func (s *source) readPEM(key, file string, secret bool) ([]byte, bool) {
	text, ok := s.readBytes(key, file, secret)
	if !ok {
		return nil, false
	}
	text, err := pemfile.Text(text)
	if err != nil {
		s.badf(key, "%s: %v", file, err)
		return nil, false
	}
	return text, true
}

// readBytes is readFile for what need not be text, as the secrets of tokens.
func (s *source) readBytes(key, file string, secret bool) ([]byte, bool) {
	return s.readUpTo(maxBytes, key, file, secret)
}

func (s *source) readUpTo(most Size, key, file string, secret bool) ([]byte, bool) {
	f, err := readOnce(s.snapshotFor(key), file, func(file string) (smallFile, error) { return readSmall(file, most) })
	if err != nil {
		s.badf(key, "%v", err)
		return nil, false
	}
	if secret && f.mode.Perm()&0o007 != 0 {
		s.warnf(key, "%s holds a secret and all users of this machine may read it: chmod o-rwx %s", file, file)
	}
	return f.text, true
}

type smallFile struct {
	text []byte
	mode os.FileMode
}

func readSmall(file string, most Size) (smallFile, error) {
	f, err := os.Open(file)
	if err != nil {
		return smallFile{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return smallFile{}, err
	}
	if info.IsDir() {
		return smallFile{}, errorf("%s is a directory", file)
	}
	text, err := io.ReadAll(io.LimitReader(f, int64(most)+1))
	if err == nil && len(text) > int(most) {
		err = errorf("%s is larger than %s", file, most)
	}
	return smallFile{text, info.Mode()}, err
}
