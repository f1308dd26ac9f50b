// Package cpix writes the requests of SPEKE 2.0 for a key server, and reads its responses. Both are documents of DASH-IF's
// CPIX 2.3.
//
// It promises that a response is taken only if it has every key and all signalling that was requested, that the signalling
// is safe to put into playlists and MPDs, and that no error quotes the response, which has keys.
package cpix

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"weir/internal/format/textfile"
	"weir/internal/media"
)

// The IDs of the DRM systems.
const (
	Widevine  = "edef8ba9-79d6-4ace-a3c8-27dcd51d21ed"
	PlayReady = "9a04f079-9840-4286-ab92-e65be0885f95"
	FairPlay  = "94ce86fb-07ff-4f43-adb8-93d2fa968ca2"
)

var systemNames = map[string]string{Widevine: "Widevine", PlayReady: "PlayReady", FairPlay: "FairPlay"}

// MaxResponse bounds the bytes of a response. One with four keys for three systems has about 50 KiB.
const MaxResponse = 512 << 10

// A Request is for the keys of one title and key period.
type Request struct {
	ContentID string
	Period    int64              // the index of the key period; 0: the keys do not rotate
	Keys      []media.Protection // with Scheme, and the KeyID and the IV that weir proposes
	Systems   []string
}

// Document returns the request, whose empty elements the server fills.
func (r *Request) Document() []byte {
	b := bytes.NewBufferString(xml.Header + `<cpix:CPIX xmlns:cpix="urn:dashif:org:cpix" xmlns:pskc="urn:ietf:params:xml:ns:keyprov:pskc" version="2.3" contentId="`)
	xml.Escape(b, []byte(r.ContentID))
	b.WriteString(`"><cpix:ContentKeyList>`)
	for _, k := range r.Keys {
		fmt.Fprintf(b, `<cpix:ContentKey kid=%q explicitIV=%q commonEncryptionScheme=%q/>`, k.KeyID.UUID(), base64.StdEncoding.EncodeToString(k.IV[:]), k.Scheme)
	}
	b.WriteString(`</cpix:ContentKeyList><cpix:DRMSystemList>`)
	for _, k := range r.Keys {
		for _, system := range r.Systems {
			fmt.Fprintf(b, `<cpix:DRMSystem kid=%q systemId=%q>`, k.KeyID.UUID(), system)
			if system != FairPlay {
				b.WriteString(`<cpix:PSSH/><cpix:ContentProtectionData/>`)
			}
			b.WriteString(`<cpix:HLSSignalingData playlist="media"/><cpix:HLSSignalingData playlist="master"/></cpix:DRMSystem>`)
		}
	}
	b.WriteString(`</cpix:DRMSystemList>`)
	period := ""
	if r.Period > 0 {
		fmt.Fprintf(b, `<cpix:ContentKeyPeriodList><cpix:ContentKeyPeriod id="keyPeriod_%d" index="%[1]d"/></cpix:ContentKeyPeriodList>`, r.Period)
		period = fmt.Sprintf(`<cpix:KeyPeriodFilter periodId="keyPeriod_%d"/>`, r.Period)
	}
	b.WriteString(`<cpix:ContentKeyUsageRuleList>`)
	for _, k := range r.Keys {
		rule := ruleOf(k.KeyID)
		fmt.Fprintf(b, `<cpix:ContentKeyUsageRule kid=%q intendedTrackType=%q>%s%s</cpix:ContentKeyUsageRule>`, k.KeyID.UUID(), rule.name, period, rule.filters())
	}
	b.WriteString("</cpix:ContentKeyUsageRuleList></cpix:CPIX>\n")
	return b.Bytes()
}

type response struct {
	XMLName xml.Name     `xml:"CPIX"`
	Keys    []contentKey `xml:"ContentKeyList>ContentKey"`
	Systems []drmSystem  `xml:"DRMSystemList>DRMSystem"`
	Periods []keyPeriod  `xml:"ContentKeyPeriodList>ContentKeyPeriod"`
	Rules   []usageRule  `xml:"ContentKeyUsageRuleList>ContentKeyUsageRule"`
}

type contentKey struct {
	ID        string    `xml:"kid,attr"`
	IV        string    `xml:"explicitIV,attr"`
	Scheme    string    `xml:"commonEncryptionScheme,attr"`
	Plain     string    `xml:"Data>Secret>PlainValue"`
	Encrypted *struct{} `xml:"Data>Secret>EncryptedValue"`
}

type drmSystem struct {
	KeyID string `xml:"kid,attr"`
	ID    string `xml:"systemId,attr"`
	PSSH  string `xml:"PSSH"`
	DASH  string `xml:"ContentProtectionData"`
	HLS   []struct {
		Playlist string `xml:"playlist,attr"`
		Tag      string `xml:",chardata"`
	} `xml:"HLSSignalingData"`
}

// Read returns the keys of the server's response, in the order of the request. Their IDs may be the server's own.
func (r *Request) Read(document []byte) ([]*media.Key, error) {
	var resp response
	document, _ = textfile.Decode(document, textfile.Western) // all that is read of it is ASCII
	d := xml.NewDecoder(bytes.NewReader(document))
	d.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil } // it is UTF-8 by now
	if d.Decode(&resp) != nil {
		return nil, fmt.Errorf("key %s: the response is not a CPIX document", r.Keys[0].KeyID.UUID())
	}
	var keys []*media.Key
	for _, p := range r.Keys {
		key := &media.Key{Protection: p}
		var err error
		if key.KeyID, err = resp.idFor(p.KeyID, r.Period); err == nil {
			err = resp.fill(key, r.Systems)
		}
		if err == nil && slices.ContainsFunc(keys, func(k *media.Key) bool { return k.KeyID == key.KeyID }) {
			err = errors.New("the response has its ID for other tracks too: for one key, set drm.keys to one")
		}
		if err != nil {
			return nil, fmt.Errorf("key %s (%s): %w", key.KeyID.UUID(), ruleOf(p.KeyID).name, err)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// keyWith returns the key with an ID; nil: the response has none.
func (r *response) keyWith(id media.KeyID) *contentKey {
	if i := slices.IndexFunc(r.Keys, func(k contentKey) bool { return strings.EqualFold(k.ID, id.UUID()) }); i >= 0 {
		return &r.Keys[i]
	}
	return nil
}

func (r *response) fill(key *media.Key, systems []string) error {
	id, k := key.KeyID.UUID(), r.keyWith(key.KeyID)
	if k == nil {
		return errors.New("the response omits it")
	}
	secret, iv := decode(k.Plain), decode(k.IV)
	switch {
	case k.Encrypted != nil:
		return errors.New("the response has it encrypted: have the server send PlainValue, which TLS protects")
	case len(secret) != len(key.Secret):
		return errors.New("its PlainValue is not 16 bytes in base64")
	case k.IV != "" && len(iv) != len(key.IV):
		return errors.New("its explicitIV is not 16 bytes in base64")
	case k.Scheme != "" && !strings.EqualFold(k.Scheme, string(key.Scheme)):
		return fmt.Errorf("the response has it for another scheme than %s", key.Scheme)
	}
	copy(key.Secret[:], secret)
	copy(key.IV[:], iv)
	for _, system := range systems {
		i := slices.IndexFunc(r.Systems, func(s drmSystem) bool { return strings.EqualFold(s.KeyID, id) && strings.EqualFold(s.ID, system) })
		if i < 0 {
			return fmt.Errorf("the response omits its signalling for %s (drm.key_server.systems)", systemNames[system])
		}
		s, err := r.Systems[i].read(system)
		if err != nil {
			return fmt.Errorf("%s: %w", systemNames[system], err)
		}
		key.Systems = append(key.Systems, s)
	}
	return nil
}

// decode returns the bytes of an xs:base64Binary; nil: it is none.
func decode(text string) []byte {
	b, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil {
		return nil
	}
	return b
}

var quotedAttribute = regexp.MustCompile(`[:,]\s*([A-Z]+)="([^"]*)"`)

func (d *drmSystem) read(id string) (s media.System, _ error) {
	s.ID = id
	for _, h := range d.HLS {
		if tag := strings.TrimSpace(string(decode(h.Tag))); strings.HasPrefix(tag, "#EXT-X-KEY:") {
			values := map[string]string{}
			for _, m := range quotedAttribute.FindAllStringSubmatch(tag, -1) {
				values[m[1]] = m[2]
			}
			s.URI, s.KeyFormat, s.KeyFormatVersions = values["URI"], values["KEYFORMAT"], values["KEYFORMATVERSIONS"]
		}
	}
	all := s.URI + s.KeyFormat + s.KeyFormatVersions
	switch {
	case s.URI == "" || strings.Contains(all, "{$") || strings.ContainsFunc(all, func(c rune) bool { return c < ' ' || c > '~' }):
		return s, errors.New("HLSSignalingData has no EXT-X-KEY with a valid URI")
	case s.KeyFormat == "" || strings.EqualFold(s.KeyFormat, "identity"):
		return s, errors.New("HLSSignalingData has the KEYFORMAT identity, which would give the key to every viewer")
	case id == FairPlay:
		return s, nil
	}
	s.PSSH = decode(d.PSSH)
	if p := s.PSSH; len(p) < 32 || int(binary.BigEndian.Uint32(p)) != len(p) || string(p[4:8]) != "pssh" || media.KeyID(p[12:28]).UUID() != id {
		return s, errors.New("PSSH is not a pssh box of that system")
	}
	if strings.TrimSpace(d.DASH) == "" {
		s.DASH = "<cenc:pssh>" + base64.StdEncoding.EncodeToString(s.PSSH) + "</cenc:pssh>"
	} else {
		s.DASH = strings.TrimSpace(string(decode(d.DASH)))
		if !isFragment(s.DASH) {
			return s, errors.New("ContentProtectionData is not well-formed XML")
		}
	}
	return s, nil
}

// isFragment reports whether text can stand within a ContentProtection element of weir's MPDs.
func isFragment(text string) bool {
	d := xml.NewDecoder(strings.NewReader(`<x xmlns="mpd:" xmlns:cenc="cenc:" xmlns:mspr="mspr:" xmlns:dashif="dashif:">` + text + `</x>`))
	undeclared := func(n xml.Name) bool { return n.Space != "" && n.Space != "xmlns" && !strings.Contains(n.Space, ":") }
	for depth := 0; ; {
		switch t, _ := d.Token(); t := t.(type) {
		case xml.StartElement:
			depth++
			if undeclared(t.Name) || slices.ContainsFunc(t.Attr, func(a xml.Attr) bool { return undeclared(a.Name) }) {
				return false
			}
		case xml.EndElement:
			depth--
			if depth == 0 {
				_, err := d.Token()
				return err == io.EOF && text != ""
			}
		case xml.CharData, xml.Comment:
		default: // also after an error
			return false
		}
	}
}
