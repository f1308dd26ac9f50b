package tree

import (
	"strings"
	"testing"
)

// Each case has the files of one library in their order, and the videos that viewers get. A ? marks a doubt.
func TestNeighboursDecideWhatANameMeans(t *testing.T) {
	for _, c := range []struct{ dir, files, want string }{
		{"Pier/Season 1/", "Pier - 001; Pier - 101", "Pier s01e01; Pier s01e101"},
		{"Pier/Season 1/", "Pier - 101; Pier - 102", "Pier s01e01; Pier s01e02"},
		{"Pier/Season 2/", "Pier 200; Pier 201", "Pier s02e200; Pier s02e201"},
		{"Pier/Season 2/", "07 - 12 Long Days; 12 - Home", "Pier s02e07; Pier s02e12"},
		{"Pier/Season 2/", "Pier 07 - 12 Long Days; Pier 12 - Home", "Pier s02e07; Pier s02e12"},
		{"Pier/Season 2/", "2 - 07 - Fog; 2 - 08 - Home", "Pier s02e07; Pier s02e08"},
		{"Pier/Season 2/", "2-07 Fog; 2-08 Home", "Pier s02e07; Pier s02e08"},
		{"Pier/Season 1/", "40 Boats - 03", "Pier s01e03"},
		{"Pier/", "1 Fog; 2 Home", "Pier s01e01; Pier s01e02"},
		{"Pier/", "Folge 4 Staffel 3; Folge 5 Staffel 3/video", "Pier s03e04; Pier s03e05"},
		{"Pier/", "05 - Fog", "Pier s01e05"},
		{"Pier/", "2014x05; 2014x06 - 2014x07", "Pier s2014e05; Pier s2014e06-e07"},
		{"", "Dock/2/Episode 3; Pier/02/03 - Fog; Quay/2015/Episode 3", "Dock s02e03; Pier s02e03; Quay s2015e03"},
		{"Drama/", "24/Episode 3", "24 s01e03"},
		{"Drama/", "12 Boats; 13 Days; 400", "12 Boats; 13 Days; 400"},
		{"Spy/", "01 - Fog (1962); 02 - Home (1963)", "01 - Fog (1962); 02 - Home (1963)"},
		{"Cars/", "Coupe E36; Coupe E46", "Coupe E36; Coupe E46"},
		{"Nature/", "Reef.2019.E09.1080p; Reef.2019.E10.1080p", "Reef (2019) s01e09; Reef (2019) s01e10"},

		{"Nature/", "Reef.2019.1of2.1080p; Reef.2019.2of2.1080p; Reef.2019.2of2.720p", "Reef (2019) 1of2?; Reef (2019) 2of2?"},
		{"Nature/", "Reef.2019.1080p; Reef.2019.Making.Of.1080p", "Reef (2019)?; Reef (2019) Making Of?"},
		{"", "Reef.2019.1080p.Day.x264-AB; Reef.2019.1080p.Night.x264-AB", "Reef (2019) Day?; Reef (2019) Night?"},
		{"", "Gala (2019) [Day 1]; Gala (2019) [Day 2]", "Gala (2019) Day 1?; Gala (2019) Day 2?"},
		{"", "Ann/Wedding (2019); Bea/Wedding (2019)", "Wedding (2019) Ann?; Wedding (2019) Bea?"},
		{"Pier/Season 1/", "Disc 1/01; Disc 2/01", "Pier s01e01 Disc 1?; Pier s01e01 Disc 2?"},
		{"", "Anime/Pier/S01E01; TV/Pier/S01E01", "Pier s01e01 Anime?; Pier s01e01 TV?"},
		{"Pier/", "S01E01 - Fog; S01E01 - Home", "Pier s01e01 Fog?; Pier s01e01 Home?"},

		{"", "4K Movies/Reef.2019.2160p.WEB-DL.DDP5.1.H.265-AB; Movies/Reef (2019)/Reef (2019) [Bluray-1080p][DTS 5.1]-CD", "Reef (2019)"},
		{"Pier/", "Pier.S01E01.720p.HDTV.x264-AB; Season 1/01 - Fog; Season 1/Pier 1x01 Fog", "Pier s01e01"},
		{"Pier/", "[AB] Pier - 07 [720p][0A1B2C3D]; [CD] Pier - 07v2 [1080p]", "Pier s01e07"},
	} {
		var paths, got []string
		for stem := range strings.SplitSeq(c.files, "; ") {
			paths = append(paths, c.dir+stem+".mkv")
		}
		videos, _ := Read(filesOf(paths...), Layout{Root: "media"})
		for _, v := range videos {
			got = append(got, strings.TrimSpace(v.Name+" "+v.Number)+map[bool]string{true: "?"}[v.Doubt != ""])
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%q are %q, want %s", paths, got, c.want)
		}
	}
}
