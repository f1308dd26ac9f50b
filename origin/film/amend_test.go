package film

import (
	"bytes"
	"context"
	"image"
	"image/jpeg"
	"image/png"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

func srt(text string) []byte { return []byte("1\n00:00:01,000 --> 00:00:02,000\n" + text + "\n") }

// subtitled returns a film that has English subtitles of its own, and a tag that package playlist does not know.
func subtitled(seed byte) fstest.MapFS {
	folder := short(seed)
	folder["master.m3u8"].Data = []byte("#EXTM3U\n#EXT-X-OTHER:1\n" + `#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="English",LANGUAGE="en",URI="en.m3u8"` +
		"\n" + `#EXT-X-STREAM-INF:SUBTITLES="s",BANDWIDTH=1000` + "\nv/index.m3u8\n")
	folder["en.m3u8"] = &fstest.MapFile{Data: []byte("#EXTM3U\n#EXT-X-TARGETDURATION:3600\n#EXTINF:3600,\n0.vtt\n#EXT-X-ENDLIST\n")}
	folder["0.vtt"] = &fstest.MapFile{Data: []byte("WEBVTT\n\n00:01.000 --> 00:02.000\nOwn\n")}
	folder["film.json"] = &fstest.MapFile{Data: []byte(`{"title": "Tag", "year": 1999}`)}
	return folder
}

var subtitlesTag = regexp.MustCompile(`TYPE=SUBTITLES,GROUP-ID="([^"]*)",NAME="([^"]*)".*URI="([^"]*)"`)

// offers checks the names of the subtitles that a player finds below a directory, and the last line of each.
func (s *site) offers(dir, want string) {
	s.t.Helper()
	top, got := s.get(dir+"index.m3u8").text, ""
	for _, m := range subtitlesTag.FindAllStringSubmatch(top, -1) {
		list := dir + m[3]
		lines := strings.Split(strings.TrimSpace(s.get(list[:strings.LastIndex(list, "/")]+"/0.vtt").text), "\n")
		got += m[2] + ": " + lines[len(lines)-1] + "; "
		if !strings.Contains(s.get(list).text, "\n0.vtt\n") || !strings.Contains(top, `SUBTITLES="`+m[1]+`"`) {
			s.t.Errorf("%s is not reached from\n%s", list, top)
		}
	}
	got = strings.TrimSuffix(got, "; ")
	if got != want || strings.Count(top, `SUBTITLES="`) != min(1, len(want)) || !strings.Contains(top, "#EXT-X-OTHER:1\n") {
		s.t.Errorf("subtitles %q, want %q, in\n%s", got, want, top)
	}
}

func (s *site) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

const filmDir = "/vod/film/"

func TestSubtitlesChangeWhileTheMediaStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket, ctx := via(blob.NewMemory()), t.Context()
		s, other := newSite(t, Options{Store: bucket}), newSite(t, Options{Store: bucket.Store})
		first, generation := s.add("film", subtitled(1)), s.Generation("film")
		bucket.fail(func(_ context.Context, op, key string) error {
			if op == "put" && strings.HasSuffix(key, ".ts") {
				t.Errorf("%s is stored again", key)
			}
			return nil
		})
		s.must(s.SetSubtitles(ctx, "film", "ger", srt("Gr\xfc\xdfe"), ""))
		s.must(s.SetSubtitles(ctx, "film", "de.forced", srt("Schild"), ""))
		s.offers(filmDir, "English: Own; Deutsch: Grüße; Deutsch (forced): Schild")
		s.must(s.SetSubtitles(ctx, "film", "en", srt("Better"), ""))
		s.must(s.RemoveSubtitles(ctx, "film", "de"))
		elapse(erasedAfter)
		now, _ := other.Get("film")
		other.offers(filmDir, "English: Better; Deutsch (forced): Schild")
		other.offers(now.Path(), "English: Better; Deutsch (forced): Schild")
		other.plays(now.Path()+"index.m3u8", short(1))
		if top := other.get(filmPath).text; !strings.Contains(top, first.Version+"/v/index.m3u8") || now.Version != first.Version || other.Generation("film") != generation ||
			strings.Join(now.Subtitles, " ") != "en de" || len(keysOf(t, bucket, manifestPrefix)) != 2 {
			t.Errorf("%+v, %v\n%s", now, keysOf(t, bucket, manifestPrefix), top)
		}

		for id, file := range map[string][]byte{"fr": []byte("<html>"), "klingon": srt("Qapla")} {
			if _, err := s.SetSubtitles(ctx, "film", id, file, ""); web.ReasonOf(err) != "bad_file" {
				t.Errorf("%s: %v", id, err)
			}
		}
		if _, err := s.RemoveSubtitles(ctx, "film", "de"); web.ReasonOf(err) != "no_such_subtitles" {
			t.Error(err)
		}
		s.must(s.RemoveSubtitles(ctx, "film", "en"))
		s.must(s.RemoveSubtitles(ctx, "film", "de.forced"))
		s.offers(filmDir, "")
		s.remove("film")
		elapse(2 * erasedAfter)
		if left := keysOf(t, bucket, filesPrefix); left != nil {
			t.Errorf("the bucket has %v", left)
		}
	})
}

func TestSidecarsFollowTheLibraryAndTheOperatorWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := newSite(t, Options{Store: blob.NewMemory(), Exclusive: true}), t.Context()
		picture := func(width, height int) []byte {
			var b bytes.Buffer
			s.must(nil, png.Encode(&b, image.NewGray(image.Rect(0, 0, width, height))))
			return b.Bytes()
		}
		posterHas := func(file string, width int) {
			t.Helper()
			if size, _ := jpeg.DecodeConfig(strings.NewReader(s.get(filmDir + file).text)); size.Width != width {
				t.Errorf("%s is %d wide, want %d", file, size.Width, width)
			}
		}
		beside := Sidecars{Details: api.Details{Title: "Name", Facts: api.Facts{Series: "Show", Season: 1, Episode: 2, Rating: 87}}, Poster: picture(20, 2160), SeriesPoster: picture(30, 30),
			Subtitles: []SubtitleFile{{"a.en.srt", "en", srt("Beside")}, {"a.fr.srt", "fr", []byte("nothing")}, {"a.de.srt", "de", srt("Eins")}}}
		info, notes, err := s.AddWith(ctx, "film", 0, subtitled(1), beside, nil)
		if err != nil || len(notes) != 1 || !strings.HasPrefix(notes[0], "a.fr.srt is left out") || info.Title != "Name" || !reflect.DeepEqual(info.Facts, api.Facts{Year: 1999, Series: "Show", Season: 1, Episode: 2}) {
			t.Fatalf("%+v, %q, %v", info, notes, err)
		}
		s.offers(filmDir, "English: Own; English 2: Beside; Deutsch: Eins")
		posterHas("poster.jpg", 10)
		posterHas("series.jpg", 30)
		revision := s.Revision()
		s.must(s.SetSidecars(ctx, "film", beside))
		if s.Revision() != revision {
			t.Error("the same sidecars have changed the record")
		}
		broken := beside
		broken.Poster, broken.Subtitles = []byte{}, []SubtitleFile{beside.Subtitles[0], {"a.de.srt", "de", nil}}
		if notes, err := s.SetSidecars(ctx, "film", broken); err != nil || len(notes) != 2 || s.Revision() != revision {
			t.Errorf("broken sidecars have changed the record, or are not named: %q, %v", notes, err)
		}
		s.offers(filmDir, "English: Own; English 2: Beside; Deutsch: Eins")

		s.must(s.SetSubtitles(ctx, "film", "de", srt("Meins"), ""))
		s.must(s.RemoveSubtitles(ctx, "film", "en.2"))
		s.must(nil, s.SetPoster(ctx, "film", false, picture(40, 40)))
		_, _, err = s.AddWith(ctx, "film", s.Generation("film"), subtitled(2), beside, nil)
		s.must(nil, err)
		s.offers(filmDir, "English: Own; Deutsch: Meins")
		posterHas("poster.jpg", 40)

		s.must(nil, s.SetPoster(ctx, "film", false, nil))
		s.must(s.SetSidecars(ctx, "film", Sidecars{}))
		info, _ = s.Get("film")
		if info.Title != "Tag" || info.Series != "" || info.Poster || info.SeriesPoster {
			t.Errorf("%+v", info)
		}
		s.answers(http.StatusNotFound, filmDir+"poster.jpg", info.Path()+"supplement.json")
	})
}

func TestAPairCopiesOnlyWhatWasAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		c.a.add("film", subtitled(1))
		c.settle()
		before := c.wayA.files.Load()
		c.b.must(c.b.SetSubtitles(t.Context(), "film", "de", srt("Eins"), ""))
		c.settle()
		c.split.Store(true)
		elapse(erasedAfter)
		c.a.offers(filmDir, "English: Own; Deutsch: Eins")
		c.a.plays(filmPath, short(1))
		if n := c.wayA.files.Load() - before; n != 4 {
			t.Errorf("%d files were copied", n)
		}
	})
}

// A schedule airs an edition to its end, also when the video is replaced meanwhile.
func TestAHeldSupplementKeepsItsMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, Options{Store: blob.NewMemory(), Exclusive: true})
		s.add("film", subtitled(1))
		s.must(s.SetSubtitles(t.Context(), "film", "de", srt("Eins"), ""))
		old, _ := s.Get("film")
		release := s.Hold("film", old.Edition())
		s.add("film", subtitled(2))
		elapse(2 * erasedAfter)
		s.plays(old.Path()+"index.m3u8", short(1))
		release()
		elapse(erasedAfter + time.Hour)
		if left := keysOf(t, s.opts.Store, manifestPrefix); len(left) != 2 {
			t.Errorf("the store has %v", left)
		}
	})
}

func TestAVideoPlaysWhoseSupplementIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Store: blob.NewMemory(), Exclusive: true}
		s := newSite(t, o)
		s.add("film", subtitled(1))
		s.must(s.SetSubtitles(t.Context(), "film", "de", srt("Eins"), ""))
		info, _ := s.Get("film")
		s.must(nil, s.main.erase(t.Context(), versionID{"film", info.Supplement}))
		s.stop()
		s = newSite(t, o)
		s.offers(filmDir, "English: Own")
		s.warns("damaged or missing")
		s.must(s.SetSubtitles(t.Context(), "film", "fr", srt("Un"), ""))
		s.offers(filmDir, "English: Own; Français: Un")
		s.warns("")
	})
}

// An operator has gone back to an earlier release, which rewrites the index without the fields that it does not know, and
// erases versions of 16 digits.
func TestWhatWasAddedOutlastsAnEarlierRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, ctx := blob.NewMemory(), t.Context()
		s := newSite(t, Options{Store: store, Exclusive: true})
		s.add("film", subtitled(1))
		s.must(s.SetSubtitles(ctx, "film", "de", srt("Eins"), ""))
		_, full := s.listing.get("film")
		if len(full.Supplement) == len(full.Version) {
			t.Errorf("an earlier release erases %s", full.Supplement)
		}
		s.stop()
		stripped := *full
		stripped.Facts, stripped.Supplement, stripped.Since = api.Facts{}, "", 0
		for _, inIndex := range []*record{&stripped, full} {
			s.must(nil, s.main.index.delete(ctx, keysOf(t, store, changePrefix)))
			s.must(s.main.index.write(ctx, changePrefix, []*record{inIndex}))
			inRecords, err := map[*record]*record{full: &stripped, &stripped: full}[inIndex].toStore()
			s.must(nil, err)
			own, err := records.Open(records.Options{})
			s.must(nil, err)
			s.must(nil, own.Merge(ctx, false, inRecords))
			later := newSite(t, Options{Store: store, Exclusive: true, Records: own})
			elapse(erasedAfter)
			later.offers(filmDir, "English: Own; Deutsch: Eins")
			if info, _ := later.Newest("film"); info.Supplement != full.Supplement || info.Year != 1999 {
				t.Errorf("%+v", info)
			}
			later.warns("")
			later.stop()
		}
	})
}

// The release before backdrops knows genres, so those do not tell its copy of a record from the whole one.
func TestABackdropOutlastsAnEarlierRelease(t *testing.T) {
	stripped := record{Info: Info{Name: "film", Version: "0123456789abcdef", Facts: api.Facts{Genres: []string{"Drama"}}}}
	ofMovie, ofEpisode := stripped, stripped
	ofMovie.Backdrop, ofEpisode.SeriesBackdrop = true, true
	for _, full := range []*record{&ofMovie, &ofEpisode} {
		if !full.completes(&stripped) || stripped.beats(full) {
			t.Errorf("%+v is lost", full.Info)
		}
	}
}

func TestAVideoCanBeAddedAgainWhoseSupplementWasLostBeforeItWasCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ctx := newCouple(t), t.Context()
		c.a.add("film", subtitled(1))
		c.a.must(c.a.SetSubtitles(ctx, "film", "de", srt("Eins"), ""))
		c.settle()
		c.a.must(c.a.SetSubtitles(ctx, "film", "fr", srt("Un"), ""))
		info, _ := c.a.Get("film")
		c.a.must(nil, c.a.main.erase(ctx, versionID{"film", info.Supplement}))
		c.settle()
		c.b.warns("add each again")
		c.b.add("film", subtitled(1))
		c.settle()
		c.a.offers(filmDir, "English: Own; Deutsch: Eins")
	})
}

func TestANumberKeepsSubtitlesOfOneLanguageApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, Options{Store: blob.NewMemory(), Exclusive: true})
		s.add("film", subtitled(1))
		s.must(s.SetSubtitles(t.Context(), "film", "eng.2", srt("Two"), ""))
		s.must(s.SetSubtitles(t.Context(), "film", "en.2", srt("Second"), ""))
		s.offers(filmDir, "English: Own; English 2: Second")
	})
}

// Lithuanian subtitles in Windows-1257, which the detector does not know, are reported, and keep the letters that they have.
func TestAGuessOfTheEncodingIsReportedAndChangesNoSubtitles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx, file := newSite(t, Options{Store: blob.NewMemory()}), t.Context(), srt("\xdeinios")
		s.add("film", subtitled(1))
		beside := func(text []byte) string {
			notes, err := s.SetSidecars(ctx, "film", Sidecars{Subtitles: []SubtitleFile{{Name: "film.lt.srt", Label: "lt", Text: text}}})
			s.must(nil, err)
			return strings.Join(notes, "")
		}
		beside(srt("Žinios")) // as release 1.2 has read it
		if notes := beside(file); !strings.Contains(notes, "keeps its subtitles that were read as windows-1257") {
			t.Error(notes)
		}
		s.offers(filmDir, "English: Own; Lietuvių: Žinios")

		all, err := s.SetSubtitles(ctx, "film", "lt", file, "")
		if err != nil || !strings.Contains(strings.Join(all[1].Notes, ""), "line 3 is not UTF-8, and weir assumes") {
			t.Error(all, err)
		}
		if _, err := s.SetSubtitles(ctx, "film", "lt", file, "baltic"); err == nil || !strings.HasPrefix(err.Error(), "encoding") {
			t.Error(err)
		}
		if all, err = s.SetSubtitles(ctx, "film", "lt", file, "cp1257"); err != nil || all[1].Notes != nil {
			t.Error(all, err)
		}
		s.offers(filmDir, "English: Own; Lietuvių: Žinios")
	})
}
