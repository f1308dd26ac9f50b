package config

import (
	"bytes"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oschwald/maxminddb-golang/v2"

	"weir/internal/format/pemfile"
	"weir/internal/format/textfile"
	"weir/internal/transport/web"
	"weir/token"
)

// readFiles fills in what the files named in c hold.
func (c *Origin) readFiles(s *source) {
	if f := c.Access.KeysFile; f != "" {
		c.Access.Keys = readWith(s, "access.keys_file", f, ParseSecrets)
	}
	if f := c.Ingest.KeysFile; f != "" {
		c.Ingest.Publishers = readWith(s, "ingest.keys_file", f, ParsePublishers)
	}
	if f := c.Ingest.SRT.PassphraseFile; f != "" {
		c.Ingest.SRT.Passphrase = readSecret(s, "ingest.srt.passphrase_file", f, 10)
	}
	if f := c.Encoder.KeyFile; f != "" {
		c.Encoder.Key = readSecret(s, "encoder.key_file", f, minSecret)
	}
	if f := c.Peer.KeyFile; f != "" && !s.encoder {
		c.Peer.Keys = readWith(s, "peer.key_file", f, parsePeerKeys)
	}
	c.readDatabase(s)
	if !s.encoder {
		c.readStorage(s)
		c.readBackups(s)
		c.readCatalog(s)
		c.Subscribers.readFiles(s)
		c.DRM.readFiles(s)
	}
	c.TLS.readFiles(s)
	c.Admin.readFiles(s)
}

func (c *Edge) readFiles(s *source) {
	if f := c.OriginKeyFile; f != "" {
		c.OriginKey = readSecret(s, "origin_key_file", f, minSecret)
	}
	if f := c.Hooks.SecretFile; f != "" {
		c.Hooks.Secret = readSecret(s, "hooks.secret_file", f, minSecret)
	}
	c.OriginTLS.readFiles(s)
	c.readRoutes(s)
	if f := c.Cluster.SecretFile; f != "" {
		c.Cluster.Secret, c.Cluster.Accept = first(readWith(s, "cluster.secret_file", f, ParseClusterSecrets))
	}
	for i := range c.Tokens.Keys {
		c.Tokens.Keys[i].read(s, "tokens.keys["+strconv.Itoa(i)+"]")
	}
	for i := range c.Tokens.KeySets {
		cleanPaths(s, "tokens.key_sets["+strconv.Itoa(i)+"].paths", c.Tokens.KeySets[i].Paths)
	}
	c.Tokens.readDir(s)
	if f := c.Tokens.AddressKeyFile; f != "" {
		if text, ok := s.readBytes("tokens.address_key_file", f, true); ok {
			var err error
			if c.Tokens.AddressKey, err = token.ParseKey("addresses", token.HS256, text); err != nil {
				s.badf("tokens.address_key_file", "%s: %v", f, err)
			}
		}
	}
	c.Issue.readFiles(s)
	c.Subscribers.readFiles(s)
	if f := c.Tokens.CountriesFile; f != "" {
		if _, err := readOnce(s.snapshotFor("tokens.countries_file"), f, checkCountries); err != nil {
			s.badf("tokens.countries_file", "%v", err)
		}
	}
	c.TLS.readFiles(s)
	c.Admin.readFiles(s)
}

// checkCountries keeps nothing of the file: it is large, and a node follows it by itself.
func checkCountries(file string) (struct{}, error) {
	_, err := LoadCountries(file)
	return struct{}{}, err
}

func first(all []string) (string, []string) {
	if len(all) == 0 {
		return "", nil // reported
	}
	return all[0], all[1:]
}

func readSecret(s *source, key, file string, least int) string {
	return readWith(s, key, file, func(file string, text []byte) (string, error) {
		return ParseSecret(file, text, least)
	})
}

// readWith reads a file of secrets. Where its lines are wrong, each is reported
// under the key that named the file.
func readWith[T any](s *source, key, file string, parse func(string, []byte) (T, error)) T {
	var out T
	text, ok := s.readUpTo(maxKeys, key, file, true)
	if !ok {
		return out
	}
	out, err := parse(file, textfile.UTF8(text))
	if lines, ok := errors.AsType[Problems](err); ok {
		for _, p := range lines {
			s.badf(key, "%s", p)
		}
	} else if err != nil {
		s.badf(key, "%s: %v", file, err)
	}
	return out
}

// read makes the key of its file. Without an algorithm, as behind --token-key,
// the content says it.
func (k *TokenKey) read(s *source, key string) {
	byFlag := s.flags[parent(key)] != ""
	source := "file"
	if s.given(join(key, "public_key")) {
		source = "public_key"
	}
	for _, name := range []string{"id", "alg", source} {
		if !byFlag && !s.given(join(key, name)) {
			s.badf(key, "%s is missing: a key is {id: NAME, alg: ES256|EdDSA|HS256|RS256|PS256, file: FILE}", name)
			return
		}
	}
	if source != "file" && s.given(join(key, "file")) {
		s.badf(key, "file and public_key say the same thing: give one of them")
		return
	}
	if k.File+k.Public == "" || k.ID == "" || k.Alg == "" && !byFlag {
		return // given, but wrong, and reported
	}
	cleanPaths(s, join(key, "paths"), k.Paths)
	text, ok := []byte(k.Public), true
	if k.Public == "" {
		text, ok = s.readBytes(join(key, "file"), k.File, false)
	}
	if !ok {
		return
	}
	var err error
	if k.Key, err = ParseTokenKey(k.ID, k.Alg, text); err == nil {
		k.Alg, k.Key.Issuer, k.Key.Paths = string(k.Key.Alg), k.Issuer, k.Paths
	}
	if err != nil {
		s.badf(join(key, source), "%s%v", prefix(k.File, ": "), err)
		return
	}
	if k.File != "" {
		s.warnSigns(join(key, "file"), k.File, k.Key)
	}
}

// cleanPaths makes paths what requests are compared with.
func cleanPaths(s *source, key string, paths []string) {
	for i, raw := range paths {
		p, err := web.CleanPath(raw)
		if err != nil {
			s.badf(key, "%q is not a path that a request can have", raw)
			continue
		}
		paths[i] = p
	}
}

// prefix is what with a mark behind it, and nothing without it.
func prefix(what, mark string) string {
	if what == "" {
		return ""
	}
	return what + mark
}

// warnSigns warns of a key with which tokens can be made, where more can read it than need to.
func (s *source) warnSigns(key, file string, k token.Key) {
	if !k.CanSign() {
		return
	}
	s.readBytes(key, file, true) // again, for the warning if everybody may read it
	if k.Alg != token.HS256 {
		s.warnf(key, "%s holds a private key, with which tokens can be made: an edge needs only the public one", file)
	}
}

// readDir makes a key of each file in keys_dir: its name is the key's id, and its content
// says the algorithm. It passes over files whose names
// begin with a dot, and over what editors and file managers leave behind.
func (t *Tokens) readDir(s *source) {
	const key = "tokens.keys_dir"
	if t.KeysDir == "" {
		return
	}
	entries, err := s.readDir(key, t.KeysDir)
	if err != nil {
		s.badf(key, "%v", err)
		return
	}
	for _, e := range entries {
		file := filepath.Join(t.KeysDir, e.Name())
		if strings.HasPrefix(e.Name(), ".") || e.IsDir() {
			continue
		}
		if leftover.MatchString(e.Name()) {
			s.warnf(key, "%s is ignored: its name is that of a backup or temporary file, not of a key", file)
			continue
		}
		text, ok := s.readBytes(key, file, false)
		if !ok {
			continue
		}
		k, err := ParseTokenKey(KeyID(file), "", text)
		if err != nil {
			s.badf(key, "%s: %v", file, err)
			continue
		}
		s.warnSigns(key, file, k)
		i := slices.IndexFunc(t.DirKeys, func(o token.Key) bool { return o.ID == k.ID })
		switch {
		case i < 0:
			t.DirKeys = append(t.DirKeys, k)
		case !halves(t.DirKeys[i], k): // else weir token keygen wrote them both
			s.badf(key, "%s: there is another key with the id %s, which is a file's name less .pub, .pem and the like", file, k.ID)
		case t.DirKeys[i].CanSign():
			t.DirKeys[i] = k
		}
	}
	if len(t.DirKeys) == 0 {
		s.warnf(key, "%s contains no key: viewers whose tokens are signed with one of them are refused", t.KeysDir)
	}
}

// halves reports whether two keys verify the same tokens.
func halves(a, b token.Key) bool {
	one, errOne := token.FormatKeySet(a)
	other, errOther := token.FormatKeySet(b)
	return errOne == nil && errOther == nil && a.Alg != token.HS256 && bytes.Equal(one, other)
}

var leftover = regexp.MustCompile(`(?i)(~|\.(bak|orig|swp|tmp|save|rpmnew|rpmsave|dpkg-\w+))$|^#.*#$|^(thumbs\.db|desktop\.ini)$`)

// ParseTokenKey reads a token key for the algorithm alg; "" goes by the
// content: a PEM block is ES256, EdDSA or RS256, anything else an HS256 secret.
func ParseTokenKey(id, alg string, text []byte) (k token.Key, err error) {
	algs := []token.Alg{token.Alg(alg)}
	if alg == "" {
		algs = []token.Alg{token.HS256}
		if pemfile.Is(text) {
			algs = []token.Alg{token.ES256, token.EdDSA, token.RS256}
		}
	}
	for _, alg := range algs {
		if k, err = token.ParseKey(id, alg, text); err == nil {
			return k, nil
		}
	}
	return k, err
}

// Options are what these keys are to a verifier of tokens.
func (t *Tokens) Options() token.Options {
	o := token.Options{Issuers: t.Issuers, Audience: t.Audience, AddressKey: t.AddressKey}
	for _, k := range t.Keys {
		o.Keys = append(o.Keys, k.Key)
	}
	o.Keys = append(o.Keys, t.DirKeys...)
	return o
}

// Countries say in which country an address is. They never change: a newer database is
// another one.
type Countries struct {
	db *maxminddb.Reader
	// records remembers the codes of the records that were read last, by their offsets. Decoding one allocates, and a
	// title that is limited to countries needs a lookup for each request.
	records [1 << 14]atomic.Pointer[countryRecord]
}

type countryRecord struct {
	offset uintptr
	code   string
}

// LoadCountries reads a database in MaxMind's format, from any vendor. It is read into memory
// as a whole: if the file were mapped, overwriting it would crash the process.
func LoadCountries(file string) (*Countries, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	db, err := maxminddb.OpenBytes(text)
	if err != nil {
		return nil, errorf("%s: %w", file, err)
	}
	for network := range db.Networks() {
		if codeIn(network) != "" {
			return &Countries{db: db}, nil
		}
	}
	return nil, errorf("%s: a database of type %q, in which no network has a country.iso_code: take one as GeoLite2-Country", file, db.Metadata.DatabaseType)
}

// Of returns the country of an address by its ISO 3166-1 code, as "DE"; "" where it is not
// known, as of private addresses.
func (c *Countries) Of(a netip.Addr) string {
	found := c.db.Lookup(a)
	if !found.Found() {
		return ""
	}
	slot := &c.records[found.Offset()%uintptr(len(c.records))]
	r := slot.Load()
	if r == nil || r.offset != found.Offset() {
		r = &countryRecord{found.Offset(), codeIn(found)}
		slot.Store(r)
	}
	return r.code
}

// Built is when the database was made.
func (c *Countries) Built() time.Time { return c.db.Metadata.BuildTime() }

func codeIn(r maxminddb.Result) (code string) {
	if r.DecodePath(&code, "country", "iso_code") != nil {
		return "" // an address that is none, or of a family that the database does not have
	}
	return code
}
