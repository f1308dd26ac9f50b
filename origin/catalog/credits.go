package catalog

import (
	"cmp"
	"math"

	"weir/internal/protocol/lineup"
)

// listedCast is how many actors of a video apps receive. Each edge holds them for all videos.
const listedCast = 12

func creditsOf(f *film) lineup.Credits {
	return lineup.Credits{Genres: f.Genres, Cast: f.Cast[:min(len(f.Cast), listedCast)], Directors: f.Directors, Released: f.Released, TMDBID: f.TMDBID}
}

// credits returns those of a listed series, each from the first episode that has it. Only the very first dates the series.
func (s *series) credits() lineup.Credits {
	all := lineup.Credits{Released: s.films[0].Released}
	fill := func(list *[]string, from []string) {
		if len(*list) == 0 {
			*list = from
		}
	}
	for _, f := range s.films {
		own := creditsOf(f)
		fill(&all.Genres, own.Genres)
		fill(&all.Cast, own.Cast)
		fill(&all.Directors, own.Directors)
		all.TMDBID = cmp.Or(all.TMDBID, f.SeriesTMDBID)
	}
	return all
}

// rating returns the mean of the listed episodes that have one, or 0.
func (s *series) rating() float64 {
	var sum, n float64
	for _, f := range s.films {
		if f.Rating > 0 {
			sum, n = sum+f.Rating, n+1
		}
	}
	return math.Round(10*sum/max(n, 1)) / 10
}
