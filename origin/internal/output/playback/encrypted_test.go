package playback_test

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/media"
	"weir/internal/media/mediatest"
	"weir/internal/storage/blob"
	"weir/origin"
	"weir/origin/encrypt"
	"weir/playlist"
)

// keys change every ten seconds, and differ by title, scheme and track type.
type keys struct{ systems []media.System }

func (k keys) InUse(_ context.Context, title string, scheme media.Scheme, kind media.TrackType, date time.Time) (*media.Key, time.Time, error) {
	start := date.Truncate(10 * time.Second)
	sum := sha256.Sum256(fmt.Append(nil, title, scheme, kind, start.Unix()))
	id := media.KeyID(sum[:16])
	return &media.Key{Protection: media.Protection{Scheme: scheme, KeyID: id, IV: id, KeyURI: id.String() + ".key", Systems: k.systems}, Secret: secretOf(id)},
		start.Add(10 * time.Second), nil
}

func (k keys) ByID(ctx context.Context, title string, scheme media.Scheme, kind media.TrackType, id media.KeyID) (*media.Key, error) {
	dates := []time.Time{{}}
	for i := -1; i < 100; i++ {
		dates = append(dates, time.Now().Add(time.Duration(-i)*10*time.Second))
	}
	for _, date := range dates {
		if key, _, _ := k.InUse(ctx, title, scheme, kind, date); key.KeyID == id {
			return key, nil
		}
	}
	return nil, nil
}

func secretOf(id media.KeyID) [16]byte {
	sum := sha256.Sum256(id[:])
	return [16]byte(sum[:16])
}

// encrypting returns options under which all titles have a scheme.
func encrypting(o origin.Options, scheme *media.Scheme, k keys, reg prometheus.Registerer) origin.Options {
	o.Encrypter = encrypt.New(func(context.Context, string) (media.Scheme, error) { return *scheme, nil }, k, reg)
	return o
}

// body returns that of a successful response.
func (r *rig) body(target string) []byte {
	r.Helper()
	a := r.request("GET", target)
	if a.status != http.StatusOK {
		r.Fatalf("%s: %d %s", target, a.status, a.body)
	}
	return a.body
}

func (r *rig) list(target string) *playlist.Media {
	r.Helper()
	m, err := playlist.ParseMedia(r.body(target))
	r.must(err)
	return m
}

func (r *rig) refused(target, says string) {
	r.Helper()
	if a := r.request("GET", target); a.status != http.StatusForbidden || !strings.Contains(string(a.body), says) {
		r.Errorf("%s: %d %.200q, want 403 with %q", target, a.status, a.body, says)
	}
}

func counted(reg *prometheus.Registry, name string) float64 {
	families, _ := reg.Gather()
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	return -1
}

// A segment has one name, one key and the same bytes in the live window, in spans, and on an origin that reads it from the
// archive. All of them conform, and no other name leads to its media.
func TestEncryptedSegmentsAreTheSameEverywhere(t *testing.T) {
	tier.LongIfRaced(t)
	for _, c := range []struct {
		scheme media.Scheme
		ts     bool
		method string
	}{{media.CBCS, false, "SAMPLE-AES"}, {media.CENC, false, "SAMPLE-AES-CTR"}, {media.AES128, false, "AES-128"}, {media.AES128, true, "AES-128"}} {
		o, scheme := recorded, c.scheme
		o.Bucket, o.Defaults.Window, o.Defaults.Archive, o.Defaults.Retention = blob.NewMemory(), time.Minute, 10*time.Minute, 62*time.Second
		inRig(t, encrypting(o, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
			f := r.feed(bench.FeedOptions{TS: c.ts})
			r.troubled(f)
			sent, tags := map[string][]byte{}, map[string]*playlist.Key{}
			for _, s := range r.list("/live/c/hi/index.m3u8").Segments {
				clear, _, id := media.CutMark(s.URI)
				if s.Key == nil || s.Key.Method != c.method || s.Key.URI != id.String()+".key" || (s.Key.IV == "") != (c.scheme == media.CENC) || !c.ts && strings.Contains(s.Map.URI, id.String()) == (c.scheme == media.AES128) {
					r.Fatalf("%s has %+v and %+v", s.URI, s.Key, s.Map)
				}
				tags[s.URI] = s.Key
				if !s.Gap {
					sent[s.URI] = r.body("/live/c/hi/" + s.URI)
					r.refused("/live/c/hi/"+clear, "/live/c is encrypted")
					r.checkEncrypted("/live/c/hi/", s.URI, &scheme)
				}
			}
			r.push(f, 60)
			_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(30)})
			r.must(err)
			other := r.another(encrypting(o, &scheme, keys{}, nil))
			for _, x := range []struct {
				*rig
				dir string
			}{{r, r.span(0, 0)}, {r, r.span(0, 30)}, {other, r.span(0, 30)}} {
				same := 0
				for _, s := range x.list(x.dir + "hi/index.m3u8").Segments {
					if name := strings.TrimPrefix(s.URI, "../../hi/"); sent[name] != nil {
						same++
						if !bytes.Equal(x.body("/live/c/hi/"+name), sent[name]) || s.Key.URI != tags[name].URI {
							r.Errorf("%s of %s differs from the live segment", name, x.dir)
						}
					}
				}
				if same < len(sent)-1 {
					r.Errorf("%s lists %d of %d segments", x.dir, same, len(sent))
				}
			}
			for _, dir := range []string{"/live/c/", r.span(2, 0), "/vod/a/"} {
				src, whole := r.source(dir)
				title, _, _ := strings.Cut(dir, "/@")
				sel, err := encrypting(o, &scheme, keys{}, nil).Encrypter.Protect(r.Context(), media.Selection{Source: src, Whole: whole, Title: strings.TrimSuffix(title, "/")})
				r.must(err)
				mediatest.Source(r.T, sel.Source, sel.Whole)
			}
			// The blocks of a span's playlist are not shared with those of the clear one.
			scheme = media.Clear
			if bytes.Contains(r.body(r.span(0, 30)+"hi/index.m3u8"), []byte("KEY")) {
				r.Error("the span is still encrypted without the setting")
			}
		})
	}
}

// checkEncrypted compares an encrypted file with the clear one.
func (r *rig) checkEncrypted(dir, name string, scheme *media.Scheme) {
	r.Helper()
	clearName, is, _ := media.CutMark(name)
	got := r.plain(dir, name)
	*scheme = media.Clear
	clear := r.body(dir + clearName)
	*scheme = is
	if is == media.AES128 {
		if !bytes.Equal(got, clear) {
			r.Errorf("%s does not decrypt to %s", name, clearName)
		}
	} else if bytes.Contains(got, clear[len(clear)-64:]) {
		r.Errorf("%s has the last sample of %s", name, clearName)
	}
}

// Hints name the parts that come, also where the key changes, and the parts add up to their segment.
func TestEncryptedParts(t *testing.T) {
	for _, scheme := range []media.Scheme{media.CBCS, media.CENC, media.AES128} {
		reg := prometheus.NewRegistry()
		inRig(t, encrypting(origin.Options{}, &scheme, keys{}, reg), &strings.Builder{}, func(r *rig) {
			const dir = "/live/c/hi/"
			c, hintedInits, hintedKeys := r.chunker(), 0, 0
			c.push(12)
			for range 50 {
				m, held := r.list(dir+"index.m3u8"), make(chan answer)
				go func() { held <- r.request("GET", dir+m.Hints[0].URI) }()
				synctest.Wait()
				c.push(1)
				if (<-held).status != http.StatusOK || !bytes.Contains(r.body(dir+"index.m3u8"), []byte(`,URI="`+m.Hints[0].URI+`"`)) {
					r.Fatalf("%s was hinted, and did not come", m.Hints[0].URI)
				}
				r.checkEncrypted(dir, m.Hints[0].URI, &scheme)
				if len(m.Hints) > 1 {
					hintedInits++
					if r.list(dir+"index.m3u8").Partial.Map.URI != m.Hints[1].URI {
						r.Errorf("%s was hinted, and did not come", m.Hints[1].URI)
					}
				}
				if m.NextKey != nil {
					hintedKeys++
				}
				if _, _, id := media.CutMark(m.Hints[0].URI); scheme == media.AES128 && lastKey(m).URI != id.String()+".key" {
					r.Errorf("%s was hinted under the key %s", m.Hints[0].URI, lastKey(m).URI)
				}
			}
			m, parted := r.list(dir+"index.m3u8"), 0
			for _, s := range m.Segments {
				var joined []byte
				for _, p := range s.Parts {
					joined = append(joined, r.body(dir+p.URI)...)
				}
				parted += len(s.Parts)
				if len(s.Parts) > 0 && scheme != media.AES128 && !bytes.Equal(joined, r.body(dir+s.URI)) {
					r.Errorf("the parts of %s are not its bytes", s.URI)
				}
			}
			if parted == 0 || hintedInits+hintedKeys != 2 || (hintedInits == 0) != (scheme == media.AES128) || len(m.Reports) != 1 {
				r.Errorf("%d parts, %d hints of init segments and %d of keys, reports %+v", parted, hintedInits, hintedKeys, m.Reports)
			}
			if delta := r.body(dir + "index.m3u8?_HLS_skip=YES"); !regexp.MustCompile(`#EXT-X-SKIP:.*\n#EXT-X-KEY:METHOD=[AS]`).Match(delta) {
				r.Errorf("the delta update is %s", delta)
			}
			last := dir + m.Segments[len(m.Segments)-1].URI
			r.body(last)
			before := counted(reg, "weir_origin_encrypted_bytes_total")
			r.body(last)
			if before <= 0 || counted(reg, "weir_origin_encrypted_bytes_total") != before {
				r.Errorf("%s was encrypted again", last)
			}
		})
	}
}

// lastKey returns the key that the last tag of a playlist names.
func lastKey(m *playlist.Media) *playlist.Key {
	switch {
	case m.NextKey != nil:
		return m.NextKey
	case m.Partial != nil:
		return m.Partial.Key
	}
	return m.Segments[len(m.Segments)-1].Key
}

// VLC and inputstream.adaptive do not start with an encrypted init segment. Playlists of earlier releases name one, and
// caches have its bytes.
func TestInitSegmentsStayClearUnderAES128(t *testing.T) {
	scheme := media.AES128
	o := recorded
	o.Defaults.Window = time.Minute
	inRig(t, encrypting(o, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
		r.troubled(r.feed(bench.FeedOptions{}))
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(20)})
		r.must(err)
		for _, dir := range []string{"/live/c/hi/", r.span(0, 0) + "hi/", "/vod/a/hi/"} {
			for _, s := range r.list(dir + "index.m3u8").Segments {
				if s.Key == nil || s.Map.Key != nil {
					r.Fatalf("%s%s has the key %+v, and its init segment %+v", dir, s.URI, s.Key, s.Map.Key)
				}
			}
		}
		for _, dir := range []string{"/live/c/hi/", "/vod/a/hi/"} {
			s := r.list(dir + "index.m3u8").Segments[0]
			init, _, _ := media.CutMark(s.Map.URI)
			segment, _, id := media.CutMark(s.URI)
			got := r.body(dir + s.Map.URI)
			r.refused(dir+init, "is encrypted")
			r.refused(dir+strings.Replace(segment, ".m4s", media.KeylessMark+".m4s", 1), "is encrypted")
			r.checkEncrypted(dir, strings.Replace(init, ".mp4", ".aes-128-"+id.String()+".mp4", 1), &scheme)
			scheme = media.CBCS
			r.refused(dir+s.Map.URI, "is encrypted")
			scheme = media.Clear
			if !bytes.Equal(got, r.body(dir+init)) {
				r.Errorf("%s%s is not the clear init segment", dir, s.Map.URI)
			}
			scheme = media.AES128
		}
	})
}

// Apple's players show these frames while a viewer seeks (authoring 6.1).
func TestEncryptedChannelsHaveIFramePlaylists(t *testing.T) {
	for _, c := range []struct {
		scheme media.Scheme
		ts     bool
	}{{media.CBCS, false}, {media.CENC, false}, {media.AES128, false}, {media.AES128, true}} {
		scheme := media.Clear
		inRig(t, encrypting(origin.Options{}, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
			const dir = "/live/c/hi/"
			r.push(r.feed(bench.FeedOptions{TS: c.ts}), 8)
			clear := r.list(dir + "iframes.m3u8").Segments
			scheme = c.scheme
			frames, whole := r.list(dir+"iframes.m3u8"), r.list(dir+"index.m3u8").Segments
			if !frames.IFramesOnly || len(frames.Segments) != len(clear) || !bytes.Contains(r.body("/live/c/index.m3u8"), []byte(`URI="hi/iframes.m3u8"`)) {
				r.Fatalf("%s: %s", scheme, frames.Append(nil))
			}
			for i, s := range frames.Segments {
				if s.ByteRange != nil || s.Key.URI != whole[i].Key.URI || !c.ts && s.Map.URI != whole[i].Map.URI {
					r.Fatalf("%s: %s", scheme, frames.Append(nil))
				}
				frame, segment := r.plain(dir, s.URI), r.plain(dir, whole[i].URI)
				scheme = media.Clear
				want := r.body(dir + clear[i].URI)[:clear[i].ByteRange.Offset+clear[i].ByteRange.Length]
				scheme = c.scheme
				samples := func(p []byte) int { return len(p) - bytes.Index(p, []byte("mdat")) } // encryption adds boxes before them
				if !bytes.HasPrefix(segment, frame) || samples(frame) != samples(want) {
					r.Errorf("%s has %d bytes of samples, and the key frame %d", s.URI, samples(frame), samples(want))
				}
			}
		})
	}
}

// plain returns an encrypted file, and decrypts it if that is encrypted as a whole.
func (r *rig) plain(dir, name string) []byte {
	r.Helper()
	p := bytes.Clone(r.body(dir + name))
	_, scheme, id := media.CutMark(name)
	if scheme != media.AES128 {
		return p
	}
	secret := secretOf(id)
	block, _ := aes.NewCipher(secret[:])
	cipher.NewCBCDecrypter(block, id[:]).CryptBlocks(p, p)
	return p[:len(p)-int(p[len(p)-1])]
}

// Apple's devices need cbcs, and older televisions cenc. Each format is as it would be with its scheme alone, so no URL gets
// other bytes, and no key is used in both.
func TestOneTitleHasCBCSInHLSAndCENCInDASH(t *testing.T) {
	setting := media.Both
	inRig(t, encrypting(recorded, &setting, keys{}, nil), &strings.Builder{}, func(r *rig) {
		r.push(r.feed(bench.FeedOptions{}), 10)
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(10)})
		r.must(err)
		for _, dir := range []string{"/live/c/", r.span(0, 10), "/vod/a/"} {
			for scheme, manifest := range map[media.Scheme]string{media.CBCS: "hi/index.m3u8", media.CENC: "index.mpd"} {
				setting = scheme
				s := r.list(dir + "hi/index.m3u8").Segments[0]
				for _, target := range []string{dir + manifest, path.Join(dir, "hi", s.URI), path.Join(dir, "hi", s.Map.URI)} {
					setting = scheme
					want := r.body(target)
					setting = media.Both
					// Edges purge a title when this field changes.
					if a := r.request("GET", target); !bytes.Equal(a.body, want) || a.header.Get(media.EncryptionField) != "cbcs-cenc" {
						r.Errorf("%s differs from what it is under %s: %d %v", target, scheme, a.status, a.header)
					}
				}
			}
		}
		name := r.list("/live/c/hi/index.m3u8").Segments[0].URI
		for _, other := range []string{"cenc", "aes-128", "cbcs-cenc"} {
			r.refused("/live/c/hi/"+strings.Replace(name, "cbcs", other, 1), "(encryption: cbcs-cenc)")
		}
		setting = "later"
		r.refused("/live/c/hi/index.m3u8", `does not know its encryption "later"`)
	})
}

func TestMadeUpNamesAreRefused(t *testing.T) {
	scheme := media.CBCS
	inRig(t, encrypting(origin.Options{}, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
		r.push(r.feed(bench.FeedOptions{}), 8)
		s := r.list("/live/c/hi/index.m3u8").Segments[1]
		name, _, _ := media.CutMark(s.URI)
		init, _, _ := media.CutMark(s.Map.URI)
		date := (&media.Segment{Date: s.ProgramDateTime}).KeyDate()
		with := func(title string, scheme media.Scheme, kind media.TrackType, date time.Time) string {
			key, _, _ := keys{}.InUse(r.Context(), title, scheme, kind, date)
			return strings.TrimSuffix(name, ".m4s") + key.Mark() + ".m4s"
		}
		if with("/live/c", media.CBCS, media.SD, date) != s.URI {
			r.Fatalf("%s has not the key of SD", s.URI)
		}
		for _, file := range []string{name, init, strings.Replace(name, ".", ".key.", 1), strings.Replace(s.Map.URI, ".", ".key.", 1), with("/live/c", media.CBCS, media.AudioTrack, date), with("/live/d", media.CBCS, media.SD, date),
			with("/live/c", media.AES128, media.SD, date), with("/live/c", media.CBCS, media.SD, date.Add(-time.Minute)), strings.Replace(s.URI, "cbcs", "cenc", 1)} {
			r.refused("/live/c/hi/"+file, "(encryption: cbcs)")
		}
		for _, file := range []string{strings.Replace(name, ".m4s", ".vtt", 1), name + ".jpg"} {
			if a := r.request("GET", "/live/c/hi/"+file); a.status < 400 {
				r.Errorf("%s: %d", file, a.status)
			}
		}
		if a := r.request("GET", "/live/c/index.m3u8"); a.header.Get(media.EncryptionField) != "cbcs" {
			r.Errorf("%v\n%s", a.header, a.body)
		}
	})
}

func TestWhatCannotBeEncryptedIsNotServed(t *testing.T) {
	scheme, reg := media.Clear, prometheus.NewRegistry()
	inRig(t, encrypting(origin.Options{}, &scheme, keys{}, reg), &strings.Builder{}, func(r *rig) {
		r.push(r.feed(bench.FeedOptions{TS: true}), 4)
		name := r.list("/live/c/hi/index.m3u8").Segments[0].URI
		scheme = media.CBCS
		r.refused("/live/c/hi/index.m3u8", `/live/c is not served, because its rendition "hi" cannot be encrypted (encryption: cbcs): it is not fragmented MP4`)
		if n := counted(reg, "weir_origin_encryption_failures_total"); n != 1 {
			r.Errorf("%v failures are counted", n)
		}
		r.refused("/live/c/hi/"+name, "/live/c")
	})
	inRig(t, encrypting(origin.Options{}, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
		r.must(r.put("hi/0.ts", bytes.NewReader(slices.Repeat([]byte("ciphertext, 16 B"), 100))))
		r.must(r.put("hi/index.m3u8", strings.NewReader("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example.com/1\"\n#EXTINF:2,\n0.ts\n")))
		time.Sleep(10 * time.Second)
		synctest.Wait()
		scheme = media.AES128
		r.refused("/live/c/hi/index.m3u8", "it has arrived encrypted, and passes as it is only with encryption: none")
	})
}

// With a vendor's keys the playlists and the init segment name its systems, and nothing leads to the key itself.
func TestAVendorsSystemsAreSignalled(t *testing.T) {
	const widevine = "edef8ba9-79d6-4ace-a3c8-27dcd51d21ed"
	scheme, k := media.CBCS, keys{[]media.System{
		{ID: widevine, PSSH: []byte("\x00\x00\x00\x10psshwidevine"), URI: "data:text/plain;base64,AAAA", KeyFormat: "urn:uuid:" + widevine, LicenseURL: "https://drm.example.com/w"},
		{ID: "94ce86fb-07ff-4f43-adb8-93d2fa968ca2", URI: "skd://k", KeyFormat: "com.apple.streamingkeydelivery", KeyFormatVersions: "1", CertificateURL: "https://drm.example.com/c"},
	}}
	inRig(t, encrypting(recorded, &scheme, k, nil), &strings.Builder{}, func(r *rig) {
		r.push(r.feed(bench.FeedOptions{}), 10)
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(10)})
		r.must(err)
		s := r.list("/vod/a/hi/index.m3u8").Segments[0]
		_, _, id := media.CutMark(s.URI)
		tags := `#EXT-X-KEY:METHOD=SAMPLE-AES,URI="data:text/plain;base64,AAAA",KEYID=0x` + id.String() + ",IV=0x" + id.String() + `,KEYFORMAT="urn:uuid:` + widevine + "\"\n" +
			`#EXT-X-KEY:METHOD=SAMPLE-AES,URI="skd://k",KEYFORMAT="com.apple.streamingkeydelivery",KEYFORMATVERSIONS="1"` + "\n"
		data := `#EXT-X-SESSION-DATA:DATA-ID="weir.licence.com.widevine.alpha",VALUE="https://drm.example.com/w"` + "\n" +
			`#EXT-X-SESSION-DATA:DATA-ID="weir.certificate.com.apple.fps",VALUE="https://drm.example.com/c"` + "\n"
		for target, want := range map[string]string{
			"/vod/a/hi/index.m3u8": tags + "#EXT-X-MAP", "/vod/a/hi/" + s.Map.URI: "psshwidevine", "/live/c/hi/index.m3u8": "skd://k",
			"/vod/a/index.m3u8": data + strings.ReplaceAll(tags, "-X-KEY", "-X-SESSION-KEY") + "#EXT-X-STREAM-INF", "/live/c/index.m3u8": data + "#EXT-X-STREAM-INF",
		} {
			if got := string(r.body(target)); !strings.Contains(got, want) || strings.Contains(got, ".key") || strings.Contains(got, "identity") {
				r.Errorf("%s is\n%s\nwant\n%s", target, got, want)
			}
		}
		if parsed := r.list("/vod/a/hi/index.m3u8").Append(nil); !bytes.Contains(parsed, []byte(tags)) {
			r.Errorf("an edge would send\n%s", parsed)
		}
	})
}
