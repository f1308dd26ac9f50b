package cpix

import (
	"bytes"
	"encoding/base64"
	"encoding/xml"
	"regexp"
	"strings"
	"testing"

	"weir/bench/fixture/keyserver"
	"weir/internal/media"
	"weir/internal/protocol/contentkey"
)

func exchange() (*Request, string) {
	r := &Request{ContentID: `live-"a&b"`, Period: 1800000000, Systems: []string{Widevine, PlayReady, FairPlay}}
	for _, tracks := range []contentkey.Tracks{contentkey.Audio, contentkey.SD, contentkey.HD, contentkey.UHD} {
		r.Keys = append(r.Keys, media.Protection{Scheme: media.CBCS, KeyID: media.KeyID{byte(tracks), 0xab}, IV: [16]byte{7}})
	}
	return r, string(new(keyserver.Server).Answer(r.Document()))
}

func TestKeysAndSignallingAreThoseOfTheServer(t *testing.T) {
	r, answer := exchange()
	for name, text := range map[string]string{
		"as it is":               answer,
		"with a BOM":             "\uFEFF" + answer,
		"declared as UTF-16":     strings.Replace(answer, "UTF-8", "utf-16", 1),
		"with IDs in upper case": regexp.MustCompile(`"[0-9a-f-]{36}"`).ReplaceAllStringFunc(answer, strings.ToUpper),
		"with wrapped base64":    strings.ReplaceAll(answer, "<PSSH>AAAA", "<PSSH>\r\n  AAAA\r\n  "),
	} {
		keys, err := r.Read([]byte(text))
		if err != nil || len(keys) != 4 {
			t.Fatalf("%s: %d keys, %v", name, len(keys), err)
		}
		for _, k := range keys {
			id, s := k.KeyID.UUID(), k.Systems
			if !bytes.Equal(k.Secret[:], new(keyserver.Server).Key(id)) || !bytes.Equal(k.IV[:], keyserver.IV(id)) || k.KeyURI != "" ||
				!bytes.Equal(s[0].PSSH, keyserver.PSSH(Widevine, id, "cbcs")) || !strings.Contains(s[1].DASH, "<mspr:pro>") ||
				s[2].URI != "skd://"+id || s[2].KeyFormat != "com.apple.streamingkeydelivery" || s[2].PSSH != nil || s[2].DASH != "" {
				t.Errorf("%s: %+v", name, k)
			}
		}
	}
	keys, err := r.Read(regexp.MustCompile(` explicitIV="[^"]*"|<ContentProtectionData>[^<]*<[^>]*>`).ReplaceAll([]byte(answer), nil))
	if err != nil || keys[0].IV != [16]byte{7} || !strings.HasPrefix(keys[0].Systems[0].DASH, "<cenc:pssh>AAAA") {
		t.Errorf("without what is optional: %+v, %v", keys, err)
	}
}

func TestABadResponseIsNamedWithItsKeyAndNotQuoted(t *testing.T) {
	r, answer := exchange()
	in := func(text string) string { return "${1}" + base64.StdEncoding.EncodeToString([]byte(text)) }
	for _, c := range []struct{ old, new, want string }{
		{`(?s).*`, "<html>Bad Gateway", "not a CPIX document"},
		{`</DRMSystemList>.*`, "", "not a CPIX document"},
		{`<ContentKey kid="04.*?</ContentKey>`, "", "key 04ab0000-0000-0000-0000-000000000000 (HD): the response omits it"},
		{`(PlainValue>)[^<]+`, in("short"), "not 16 bytes"},
		{`PlainValue`, "EncryptedValue", "has it encrypted"},
		{`(explicitIV=")[^"]+`, in("short"), "explicitIV"},
		{`"cbcs"`, `"cenc"`, "another scheme"},
		{PlayReady, "00000000", "omits its signalling for PlayReady"},
		{`(<PSSH>)[^<]+`, in("no box, though it is long enough for one"), "Widevine: PSSH"},
		{`(<ContentProtectionData>)[^<]+`, in("</x><x>"), "not well-formed"},
		{`(<ContentProtectionData>)[^<]+`, in("<ms:pro/>"), "not well-formed"},
		{`(<ContentProtectionData>)[^<]+`, in(`<?xml version="1.0"?><a/>`), "not well-formed"},
		{`("media">)[^<]+`, in("#EXT-X-KEY:URI=\"a\n#EXT-X-ENDLIST\",KEYFORMAT=\"b\""), "valid URI"},
		{`("media">)[^<]+`, in(`#EXT-X-KEY:METHOD=SAMPLE-AES,URI="data:,key"`), "identity"},
	} {
		_, err := r.Read(regexp.MustCompile(c.old).ReplaceAll([]byte(answer), []byte(c.new)))
		if err == nil || !strings.HasPrefix(err.Error(), "key 0") || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "==") {
			t.Errorf("%s: %v, want %q", c.old, err, c.want)
		}
	}
}

// SPEKE 2.0 lets a server replace the key IDs. Its keys then come in any order.
func TestKeysWithTheServersOwnIDsAreMatchedByUsageRules(t *testing.T) {
	r, _ := exchange()
	server := &keyserver.Server{Choose: keyserver.Wanted.ID}
	answer := string(server.Answer(r.Document()))
	idOf := func(tracks string) string {
		return keyserver.Wanted{Content: r.ContentID, Scheme: "cbcs", Tracks: tracks, Period: "1800000000"}.ID()
	}
	const rules = "<ContentKeyUsageRuleList>"
	withRule := func(index string) string {
		return strings.Replace(answer, rules, `<ContentKeyPeriodList><ContentKeyPeriod id="p" index="`+index+`"/></ContentKeyPeriodList>`+rules+
			`<ContentKeyUsageRule kid="`+idOf("other")+`" intendedTrackType="HD"><KeyPeriodFilter periodId="p"/></ContentKeyUsageRule>`, 1)
	}
	byFilters := strings.NewReplacer(
		` intendedTrackType="AUDIO"/>`, `><AudioFilter/></ContentKeyUsageRule>`,
		` intendedTrackType="SD"/>`, `><VideoFilter maxPixels="589824"/></ContentKeyUsageRule>`,
		` intendedTrackType="HD"/>`, `><VideoFilter minPixels="589825" maxPixels="2088960"/></ContentKeyUsageRule>`,
		` intendedTrackType="UHD"/>`, `><VideoFilter minPixels="2088961"/></ContentKeyUsageRule>`)
	for name, text := range map[string]string{
		"by track types":                answer,
		"by filters":                    byFilters.Replace(answer),
		"with a rule of another period": withRule("1800086400"),
	} {
		keys, err := r.Read([]byte(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for i, tracks := range []string{"AUDIO", "SD", "HD", "UHD"} {
			if k, id := keys[i], idOf(tracks); k.KeyID.UUID() != id || !bytes.Equal(k.Secret[:], server.Key(id)) || k.Systems[2].URI != "skd://"+id {
				t.Errorf("%s: %s has %+v", name, tracks, k)
			}
		}
	}
	for want, text := range map[string]string{
		"(HD): the response omits it, and has no usage rule": strings.Replace(answer, `"HD"`, `"HD2"`, 1),
		"(HD): the response has several keys":                withRule("1800000000"),
		"(HD): the response has its ID for other tracks":     strings.ReplaceAll(answer, idOf("HD"), idOf("SD")),
		"(SD): the kid of its usage rule is no key ID":       strings.ReplaceAll(answer, idOf("SD"), "../sd"),
		"(UHD): the kid of its usage rule is no key ID":      strings.ReplaceAll(answer, idOf("UHD"), media.KeyID{}.UUID()),
	} {
		if _, err := r.Read([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// Whatever is taken from a response leaves a playlist's line and an MPD intact.
func FuzzRead(f *testing.F) {
	r, _ := exchange()
	r.Keys, r.Systems = r.Keys[:1], r.Systems[:1]
	answer := new(keyserver.Server).Answer(r.Document())
	f.Add(answer, "<cenc:pssh>AA==</cenc:pssh>")
	f.Add((&keyserver.Server{Choose: keyserver.Wanted.ID}).Answer(r.Document()), "")
	f.Fuzz(func(t *testing.T, document []byte, fragment string) {
		if keys, err := r.Read(document); err == nil {
			if s := keys[0].Systems[0]; strings.ContainsAny(s.URI+s.KeyFormat+s.KeyFormatVersions, "\"\r\n") || !isFragment(s.DASH) {
				t.Errorf("%+v", s)
			}
		}
		var mpd struct{ Last *struct{} }
		if isFragment(fragment) && (xml.Unmarshal([]byte("<MPD><p>"+fragment+"</p><Last/></MPD>"), &mpd) != nil || mpd.Last == nil) {
			t.Errorf("%q breaks an MPD", fragment)
		}
	})
}
