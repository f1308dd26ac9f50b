package tree

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

func filesOf(paths ...string) (all []File) {
	for _, p := range paths {
		all = append(all, File{Path: p, Size: 1})
	}
	return all
}

// summary returns what viewers see of a video, as "series|season|episode|title" or "title|year".
func summary(d api.Details) string {
	if d.Series != "" {
		return fmt.Sprintf("%s|%d|%d|%s", d.Series, d.Season, d.Episode, d.Title)
	}
	return fmt.Sprintf("%s|%d", d.Title, d.Year)
}

// Each path is alone in a library. An empty title of a movie leaves it to the file's tags, and then to its name.
func TestNamesAreReadAsMediaServersWriteThem(t *testing.T) {
	for file, want := range map[string]string{
		"Heat (1995).mkv":                                               "Heat|1995",
		"Movies/Heat (1995)/Heat (1995).MKV":                            "Heat|1995",
		"Heat (1995) [imdbid-tt0113277]/Heat (1995) [tmdbid-949].mkv":   "Heat|1995",
		"Heat (1995) {tmdb-949}/movie.mp4":                              "Heat|1995",
		"Heat (1995)/grp-ht1080.mkv":                                    "Heat|1995",
		"Heat (1995)/Heat (1995) - 1080p.mkv":                           "Heat|1995",
		"Heat (1995)/Heat (1995) [Bluray-1080p][DTS 5.1][x264]-GRP.mkv": "Heat|1995",
		"Heat (1995)/Heat (1995) - Director's Cut.mkv":                  "Heat (Director's Cut)|1995",
		"Heat (1995)/Heat (1995) - [Director's Cut].mkv":                "Heat (Director's Cut)|1995",
		"Heat (1995)/Heat (1995) {edition-Final Cut}.mkv":               "Heat (Final Cut)|1995",
		"Heat (1995)/Heat (1995) - cd2.avi":                             "Heat, part 2|1995",
		"Heat (1995)/CD1/heat.avi":                                      "Heat, part 1|1995",
		"Heat.1995.1080p.BluRay.x264-GRP.mkv":                           "Heat|1995",
		"Heat.1995.GERMAN.DL.1080p.BluRay.x264-GRP.mkv":                 "Heat|1995",
		"Heat.1995.EXTENDED.1080p.BluRay.x264-GRP.mkv":                  "Heat (Extended)|1995",
		"Heat [1995].mkv":                                               "Heat|1995",
		"2001.A.Space.Odyssey.1968.2160p.mkv":                           "2001 A Space Odyssey|1968",
		"1917 (2019).mkv":                                               "1917|2019",
		"Blade Runner 2049 (2017).mkv":                                  "Blade Runner 2049|2017",
		"Blade Runner 2049.mkv":                                         "|0",
		"Dune Part 2 (2024).mkv":                                        "Dune Part 2|2024",
		"Dr. No (1962).mkv":                                             "Dr. No|1962",
		"[REC] (2007)/[REC] (2007).mkv":                                 "[REC]|2007",
		"10x10 (2018).mkv":                                              "10x10|2018",
		"Open Season 2 (2008)/Open Season 2 (2008).mkv":                 "Open Season 2|2008",
		"Shorts/the-big-short.mkv":                                      "|0",
		"Holiday 2019/VID_2019_05_04 1920x1080.mp4":                     "VID_2019_05_04|0",
		"Rocky/Rocky 2.mkv":                                             "|0",
		"Ame\u0301lie (2001).mkv":                                       "Amélie|2001",
		"Caf\xe9 (2010).avi":                                            "Café|2010",
		"Брат 2 (2000)/Брат 2 (2000).mkv":                               "Брат 2|2000",
		"千と千尋の神隠し（2001）.mkv":                                            "千と千尋の神隠し|2001",
		"1917 (2019)/1917.mkv":                                          "1917|2019",
		"Wonder Woman 1984 (2020)/Wonder.Woman.1984.1080p.mkv":          "Wonder Woman 1984|2020",
		"Star Wars/Star Wars Episode 4 - A New Hope (1977).mkv":         "Star Wars Episode 4 - A New Hope|1977",
		"Open.Season.2.2008.1080p/Open.Season.2.2008.1080p.mkv":         "Open Season 2|2008",
		"Heat/Heat - 1995.mkv":                                          "|0",
		"Heat (1995) [Extended].mkv":                                    "Heat (Extended)|1995",
		"Heat.1995.DVDRip.XviD.CD2-GRP.avi":                             "Heat, part 2|1995",
		"وجدة \u200e(2012)\u200e.mkv":                                   "وجدة|2012",
		"جدایی (۲۰۱۱).mkv":                                              "جدایی|2011",
		"Talks/Intro.mp3":                                               "|0",

		"Show A/Season 1/S01E01.mkv":                                       "Show A|1|1|",
		"TV/Show (2005) [tvdbid-1]/Season 02/Show - s02e13 - The End.mkv":  "Show (2005)|2|13|The End",
		"Show/Season 01/Show - S01E02 - Pilot [WEBDL-1080p][AAC]-GRP.mkv":  "Show|1|2|Pilot",
		"Show/Season 01/Show - S01E02 - Pilot WEBDL-1080p.mkv":             "Show|1|2|Pilot",
		"Show/Season 1/Show - S01E03 - 10 Things.mkv":                      "Show|1|3|10 Things",
		"Show/Season 1/Show - S01E03 - The Trailer.mkv":                    "Show|1|3|The Trailer",
		"Show/Season 1/Show - S01E03 - Summer (1969).mkv":                  "Show|1|3|Summer (1969)",
		"TV/The.Show.S01E02.The.Title.720p.HDTV.x264-GRP.mkv":              "The Show|1|2|The Title",
		"The.Show.S01.1080p.BluRay/The.Show.S01E02.GERMAN.DL.1080p.mkv":    "The Show|1|2|",
		"The Show/Season 1/The.Show.S01E02.720p-GRP/abc123.mkv":            "The Show|1|2|",
		"Doctor.Who.2005.S01E01.mkv":                                       "Doctor Who (2005)|1|1|",
		"Show/Show 1x02 Title.avi":                                         "Show|1|2|Title",
		"Show/S01 E02.mkv":                                                 "Show|1|2|",
		"Show/Season 1/Show S01E01-E02.mkv":                                "Show|1|1|Episodes 1–2",
		"Show/Season 1/Show S01E01E02E03 Three.mkv":                        "Show|1|1|Three",
		"Show/Season 1/Show 1x01-02.mkv":                                   "Show|1|1|Episodes 1–2",
		"Show/Season 1/Show S01E01-720p.mkv":                               "Show|1|1|",
		"Show/Season 2/Show S02E03 Part 2.mkv":                             "Show|2|3|Episode 3, part 2",
		"Show/Season 2/Show S02E03b.mkv":                                   "Show|2|3|Episode 3, part 2",
		"Show/Specials/Show S00E01 - Christmas.mkv":                        "Show|0|1|Christmas",
		"Show/Season 00/Some Special.mkv":                                  "Show|0|0|Some Special",
		"Show/Staffel 3/04 - Titel.mkv":                                    "Show|3|4|Titel",
		"Show/S2/Episode 7.mkv":                                            "Show|2|7|",
		"Show/Season 2/Show 204.avi":                                       "Show|2|4|",
		"News/Season 2011/News - 2011-11-15 - Evening.mkv":                 "News|2011|1115|Evening",
		"News/News 15.11.2011.mkv":                                         "News|2011|1115|2011-11-15",
		"Anime/Frieren/[Group] Frieren - 07 [1080p][ABCD1234].mkv":         "Frieren|1|7|",
		"Anime/Frieren/[Group] Sousou no Frieren - 07v2 [1080p].mkv":       "Sousou no Frieren|1|7|",
		"Frieren/[Group]_Frieren_-_07_[720p].mkv":                          "Frieren|1|7|",
		"Frieren/[Group][Frieren][07][1080p].mkv":                          "Frieren|1|7|",
		"Frieren/[Group] Frieren S2 - 03 [1080p].mkv":                      "Frieren|2|3|",
		"Frieren/Season 1/Frieren - 13.5 [1080p].mkv":                      "Frieren|1|13|Episode 13.5",
		"One Piece/One Piece 001.mkv":                                      "One Piece|1|1|",
		"One Piece/Season 1/One Piece 1071.mkv":                            "One Piece|1|1071|",
		"The 100/Season 2/The.100.203.hdtv.mkv":                            "The 100|2|3|",
		"Show/Season One/Disc 1/S01E02.mkv":                                "Show|1|2|",
		"Show/2/S02E01.mkv":                                                "Show|2|1|",
		"三体/第二季/三体 第十二集.mp4":                                               "三体|2|12|",
		"進撃の巨人/第０３話.mkv":                                                   "進撃の巨人|1|3|",
		"باب الحارة/الموسم ٢/الحلقة ٣.mkv":                                 "باب الحارة|2|3|",
		"Кухня/Сезон 2/Серия 5.mkv":                                        "Кухня|2|5|",
		"Кухня/2 сезон/Кухня S02E05.mkv":                                   "Кухня|2|5|",
		"進撃の巨人/第2季/第03話.mkv":                                               "進撃の巨人|2|3|",
		"進撃の巨人S01E02.mkv":                                                  "進撃の巨人|1|2|",
		"24/Season 1/24 - S01E01 - 12 a.m..mkv":                            "24|1|1|12 a.m",
		"A Series of Unfortunate Events/Season 1 Episode 2 - The Room.mkv": "A Series of Unfortunate Events|1|2|The Room",
	} {
		videos, ignored := Read(filesOf(file), Layout{Root: "media"})
		if len(videos) != 1 || summary(videos[0].Details) != want {
			t.Errorf("%s is %+v%v, want %s", file, videos, ignored, want)
		}
	}
}

// outline returns each video with the names of its sidecars, and each ignored path with the start of its reason.
func outline(videos []Video, ignored []Ignored) string {
	var b strings.Builder
	for _, v := range videos {
		b.WriteString("\n" + v.Path + ":")
		for _, s := range v.Sidecars {
			fmt.Fprintf(&b, " %s=%s", s.Kind, path.Base(s.Path))
			if s.Label != "" {
				b.WriteString("<" + s.Label + ">")
			}
		}
	}
	for _, i := range ignored {
		fmt.Fprintf(&b, "\n- %s: %s", i.Path, strings.Join(strings.Fields(i.Reason)[:min(4, len(strings.Fields(i.Reason)))], " "))
	}
	return b.String()
}

func TestEachFileIsAVideoASidecarOrIgnored(t *testing.T) {
	f := func(l Layout, want string, paths ...string) {
		t.Helper()
		if got := outline(Read(filesOf(paths...), l)); got != want {
			t.Errorf("got:%s\nwant:%s", got, want)
		}
	}
	f(Layout{Root: "Heat (1995)"}, `
Heat (1995).mkv: subtitles=Heat (1995).de.forced.srt<de.forced> subtitles=HEAT (1995).English.sdh.SRT<English.sdh> subtitles=Heat.1995.720p-GRP.fr.srt<fr> subtitles=2_Spanish.srt<2_Spanish> poster=Poster.JPG backdrop=fanart.jpg nfo=movie.nfo
- Featurettes: it is an extra,
- Heat (1995)-trailer.mp4: it is an extra,
- Heat (1995).en.ac3: it is an audio
- Heat (1995).idx: these subtitles are bitmaps:
- Heat (1995).sub: these subtitles are bitmaps:
- next.mkv: it is an unfinished
- next.mkv.part: it is an unfinished
- sample.mkv: it is an extra,
- theme.mp3: it is an extra,`,
		"Heat (1995).mkv", "Heat (1995).de.forced.srt", "HEAT (1995).English.sdh.SRT", "Heat.1995.720p-GRP.fr.srt", "Subs/2_Spanish.srt", "Poster.JPG", "fanart.jpg", "movie.nfo",
		"Heat (1995).idx", "Heat (1995).sub", "Heat (1995).en.ac3", "Heat (1995)-trailer.mp4", "sample.mkv", "theme.mp3", "Featurettes/How.mkv", "next.mkv", "next.mkv.part")
	f(Layout{Root: "TV"}, `
Show/Season 1/S01E01.mkv: subtitles=S01E01.en.srt<en> poster=S01E01-thumb.jpg nfo=S01E01.nfo series_poster=folder.png series_backdrop=Backdrop1.webp series_nfo=tvshow.nfo
Show/Season 1/S01E02.mkv: subtitles=show.1x02.de.srt<de> subtitles=3_French.srt<3_French> series_poster=folder.png series_backdrop=Backdrop1.webp series_nfo=tvshow.nfo
- Show/@eaDir: it belongs to the
- Show/Season 1/._S01E01.mkv: it is hidden
- Show/Season 1/S01E01.mp4: it is a second
- Show/Season 1/S01E03.srt: these subtitles belong to
- Show/hls: it is ready-made HLS:`,
		"Show/tvshow.nfo", "Show/folder.png", "Show/Backdrop1.webp", "Show/@eaDir/x/SYNOVIDEO.mp4", "Show/hls/index.m3u8", "Show/hls/1.ts", "Show/Season 1/S01E01.mkv", "Show/Season 1/._S01E01.mkv",
		"Show/Season 1/S01E01.mp4", "Show/Season 1/S01E01.en.srt", "Show/Season 1/S01E01.nfo", "Show/Season 1/S01E01-thumb.jpg", "Show/Season 1/S01E02.mkv",
		"Show/Season 1/show.1x02.de.srt", "Show/Season 1/Subs/S01E02/3_French.srt", "Show/Season 1/S01E03.srt")
	f(Layout{Root: "Movies"}, `
A/Intro.mp4:
Alien.mkv: subtitles=Alien_en.srt<en> poster=Alien.jpg
B/Intro.mp4:
Heat (1995)/Heat (1995) - Extended.mkv: poster=poster.jpg
Heat (1995)/Heat (1995).mkv: poster=poster.jpg
Rocky.mkv:
- Alien.iso: it is a copy
- Rocky 2.srt: these subtitles belong to
- poster.jpg: this image is no`,
		"Alien.mkv", "Alien_en.srt", "Alien.jpg", "Alien.iso", "Rocky.mkv", "Rocky 2.srt", "poster.jpg", "A/Intro.mp4", "B/Intro.mp4",
		"Heat (1995)/Heat (1995).mkv", "Heat (1995)/Heat (1995) - Extended.mkv", "Heat (1995)/poster.jpg")
	f(Layout{Loose: true}, `
a-trailer.xyz:
a.mkv: subtitles=a.de.srt<de>
a.mp4:
- b.srt: these subtitles belong to
- notes.txt: its extension is not`, "a.mkv", "a.mp4", "a-trailer.xyz", "a.de.srt", "b.srt", "notes.txt")
}

func TestVideosWithSimilarNamesStayApart(t *testing.T) {
	for _, pair := range [][2]string{
		{"The Office (US)/The Office S01E01.mkv", "The Office (UK)/The Office S01E01.mkv"},
		{"The Office [US]/Season 1/S01E01.mkv", "The Office [UK]/Season 1/S01E01.mkv"},
		{"The Office (2001)/Season 1/S01E01.mkv", "The Office (2005)/Season 1/S01E01.mkv"},
		{"The Office [tvdbid-1]/Season 1/S01E01.mkv", "The Office [tvdbid-2]/Season 1/S01E01.mkv"},
		{"Home/Drone 4K Alps.mp4", "Home/Drone 4K Coast.mp4"},
		{"Home/4K Alps.mp4", "Home/4K Coast.mp4"},
		{"Talks/Talk [Alice].mp4", "Talks/Talk [Bob].mp4"},
	} {
		videos, ignored := Read(filesOf(pair[:]...), Layout{Root: "media"})
		series := func(v Video) string { return Describe(v.Details, NFO{}, NFO{Title: "The Office"}).Series }
		if len(videos) != 2 || videos[0].Details.Series != "" && series(videos[0]) == series(videos[1]) {
			t.Errorf("%+v %+v", videos, ignored)
		}
	}
}

// A better file does not displace the one that viewers are watching.
func TestThePublishedFileOfAnEpisodeStays(t *testing.T) {
	files := []File{{Path: "Show S01E01 720p.mkv", Size: 1}, {Path: "Show S01E01 1080p.mkv", Size: 2}}
	for published, want := range []int64{2, 1, 2} {
		videos, ignored := Read(files, Layout{Published: func(f File) bool { return f.Size == int64(published) }})
		if len(videos) != 1 || videos[0].Size != want || len(ignored) != 1 || !ignored[0].Problem {
			t.Errorf("%+v %+v", videos, ignored)
		}
	}
}

func TestAWalkEndsAtLoopsAndObeysListsOfWhatToIgnore(t *testing.T) {
	top := t.TempDir()
	for name, text := range map[string]string{"in/a/1.mkv": "x", "in/a/2.avi": "x", "in/.plexignore": "\ufeff# old\r\n*.avi\r\nb/c\r\n", "in/b/c/3.mkv": "x",
		"in/d/.nomedia": "", "in/d/4.mkv": "x", "in/#recycle/5.mkv": "x", "out/6.mkv": "x", "private.mkv": "x"} {
		name = filepath.Join(top, name)
		if os.MkdirAll(filepath.Dir(name), 0o700) != nil || os.WriteFile(name, []byte(text), 0o600) != nil {
			t.Fatal(name)
		}
	}
	for name, to := range map[string]string{"in/0": "a", "in/a/self": ".", "in/up": "..", "in/x": "y", "in/y": "x", "in/more": "../out"} {
		if err := os.Symlink(to, filepath.Join(top, name)); err != nil {
			t.Fatal(err)
		}
	}
	for confined, want := range map[bool]string{false: "a/1.mkv more/6.mkv", true: "a/1.mkv"} {
		found, err := Walk{Dir: filepath.Join(top, "in"), Confined: confined}.List(context.Background())
		var paths, problems []string
		for _, f := range found.Files {
			paths = append(paths, f.Path)
		}
		for _, i := range found.Ignored {
			if i.Problem && i.Path != "more" {
				problems = append(problems, i.Path)
			}
		}
		slices.Sort(problems)
		if err != nil || strings.Join(paths, " ") != want || strings.Join(problems, " ") != "0 a/self up x y" {
			t.Errorf("%q %+v %v", paths, found.Ignored, err)
		}
	}
}

func TestNFOFilesAreReadAsProgramsAndPeopleWriteThem(t *testing.T) {
	byPath := api.Details{Title: "Path", Facts: api.Facts{Year: 1999}}
	for text, want := range map[string]string{
		"\ufeff<?xml version=\"1.0\"?>\r\n<movie><title>Tom & J&eacute;rry</title><year>2001</year><plot>P</plot><genre>A / B</genre><genre>B</genre><mpaa>Rated R</mpaa>" +
			`<set><title>No</title></set><ratings><rating max="5"><value>1</value></rating><rating max="100" default="true"><value>83</value></rating></ratings></movie>` +
			"\r\nhttps://example.com/1": "Tom & Jérry|2001 P [A B] 8.3 R",
		"<movie><title>Caf\xe9</title><year/><premiered>2010-05-01</premiered><rating>7,5</rating></movie>": "Café|2010  [] 7.5 ",
		"<?xml version='1.0' encoding='windows-1251'?><movie><title>\xc1\xf0\xe0\xf2</title></movie>":       "Брат|1999  [] 0 ",
		"\xff\xfe<\x00m\x00o\x00v\x00i\x00e\x00/\x00>\x00":                                                  "Path|1999  [] 0 ",
		"https://www.themoviedb.org/movie/949\n":                                                            "Path|1999  [] 0 ",
		"<episodedetails><title>A</title><showtitle>S</showtitle><season>0</season><episode>3</episode></episodedetails>\n" +
			"<episodedetails><title>B</title></episodedetails>": "S|0|3|A / B  [] 0 ",
		"<movie><title>Cut sh": "error",
		"<html>https://x":      "error",
		"":                     "error",
	} {
		n, err := ParseNFO([]byte(text))
		d := Describe(byPath, n, NFO{})
		got := fmt.Sprint(summary(d), " ", d.Description, " ", d.Tags, " ", d.Rating, " ", d.AgeRating)
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%q is %q (%v), want %q", text, got, err, want)
		}
	}
	d := Describe(api.Details{Facts: api.Facts{Series: "Who (2005)", Season: 1, Episode: 2}}, NFO{Season: "-1"}, NFO{Title: "Doctor Who", Plot: "P", Genres: []string{"G"}})
	if summary(d) != "Doctor Who (2005)|1|2|" || d.SeriesDescription != "P" || len(d.Tags) != 1 {
		t.Errorf("%+v", d)
	}
}

func TestAnNFOFileHasTheCredits(t *testing.T) {
	own, err := ParseNFO([]byte(`<episodedetails><aired>0001-01-01</aired><premiered> 2010-09-27T20:00 </premiered><director>Ann / Bea</director>
<uniqueid type="TMDB"> 4567890 </uniqueid><uniqueid type="imdb">tt1</uniqueid></episodedetails>`))
	show, _ := ParseNFO([]byte(`<tvshow><title>Pier</title><tmdbid>7</tmdbid><genre>Drama</genre>
<actor><name>Cy</name><role>Cook</role><tmdbid>9</tmdbid></actor><actor><name/></actor><actor><name>Di</name></actor></tvshow>`))
	d := Describe(api.Details{}, own, show)
	if got := fmt.Sprintln(d.Released, d.Directors, d.Cast, d.Genres, d.TMDBID, d.SeriesTMDBID); got != "2010-09-27 [Ann Bea] [Cy Di] [Drama] 4567890 7\n" {
		t.Error(got, err)
	}
}

// Whatever a client sends, videos have different keys and no file is lost without a word.
func FuzzRead(f *testing.F) {
	f.Add("Show/Season 1", "S01E01-E02 - x.mkv\nS01E01.de.srt\nSubs/a/b.srt\nHeat (1995) [x] - cd1.avi\n第2季/1.ts", false)
	f.Add("", "<movie><title>a</title></movie>\n[REC] (2007).mkv\nx 2011-11-15.mkv", true)
	f.Fuzz(func(t *testing.T, root, text string, loose bool) {
		n, _ := ParseNFO([]byte(text))
		Describe(api.Details{}, n, n)
		paths := slices.DeleteFunc(strings.Split(text, "\n"), func(p string) bool { return !filepath.IsLocal(p) || path.Clean(p) != p || p == "." })
		videos, ignored := Read(filesOf(paths...), Layout{Root: root, Loose: loose})
		keys, known := map[string]bool{}, map[string]bool{}
		for _, v := range videos {
			if keys[v.Key] {
				t.Fatalf("two videos have the key %q", v.Key)
			}
			keys[v.Key], known[v.Path] = true, true
			for _, s := range v.Sidecars {
				known[s.Path] = true
			}
		}
		for _, p := range paths {
			if !known[p] && !slices.ContainsFunc(ignored, func(i Ignored) bool { return strings.HasPrefix(p+"/", i.Path+"/") }) {
				t.Fatalf("%q is lost", p)
			}
		}
	})
}
