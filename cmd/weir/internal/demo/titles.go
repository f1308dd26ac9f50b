package demo

import (
	"weir/cmd/weir/internal/demo/artwork"
	"weir/internal/protocol/api"
)

// A video is a movie or an episode of the demo. All titles and people are made up.
type video struct {
	api.Details
	scene   artwork.Scene
	station *station // airs it around the clock; nil: none does
}

// A station is a scheduled channel, which needs no encoder.
type station struct {
	title, group string
	programmes   []string // repeat in its EPG
}

func scene(zenith, horizon, ground artwork.Colour, terrain artwork.Terrain) artwork.Scene {
	return artwork.Scene{Zenith: zenith, Horizon: horizon, Ground: ground, Terrain: terrain}
}

// houseScene is for the live channel and the test card.
func houseScene() artwork.Scene { return scene(0x0f3d6e, 0x52c4e4, 0x061a2e, artwork.Waves) }

// videos returns them in the order in which the demo makes them.
func videos() []video {
	movie := func(title string, year int, rating float64, age string, genres, cast []string, description string) api.Details {
		return api.Details{Title: title, Description: description, Tags: genres,
			Facts: api.Facts{Year: year, Rating: rating, AgeRating: age, Genres: genres, Cast: cast}}
	}
	const ines, tomas, amara, jun = "Ines Halvorby", "Tomas Okerlund", "Amara Quillon", "Jun Marwick"
	episode := func(season, number int, title, description string) api.Details {
		d := movie(title, 2024+season, 8.6, "12", []string{"Adventure", "Drama"}, []string{ines, jun}, description)
		d.Series, d.Season, d.Episode = "Far North", season, number
		d.SeriesDescription = "Two surveyors spend a year mapping a coast that is never where the old charts have it."
		return d
	}
	return []video{
		{movie("The Last Summit", 2025, 8.1, "12", []string{"Adventure", "Drama"}, []string{ines, tomas},
			"A retired guide returns to the one mountain that she never climbed."), scene(0x2b2d6e, 0xff9a76, 0x140f2d, artwork.Mountains),
			&station{"Alpine", "Nature", []string{"Above the Clouds", "Hut to Hut", "Mountain Rescue", "The Glacier Year", "First Ascents"}}},
		{movie("After Midnight", 2026, 7.6, "16", []string{"Thriller", "Drama"}, []string{amara, tomas},
			"The driver of the last tram has one passenger too many."), scene(0x1a0b3d, 0xf0559c, 0x0a0618, artwork.Skyline),
			&station{"Metro", "News", []string{"The Headlines", "City Desk", "Markets Today", "The Long Interview", "World Report"}}},
		{movie("Open Water", 2023, 7.9, "0", []string{"Documentary", "Family"}, []string{jun},
			"A family crosses an ocean in a boat that they built in their garden."), scene(0x0a6c94, 0xa8f0dc, 0x032438, artwork.Waves),
			&station{"Ocean", "Nature", []string{"Life on the Reef", "Harbour Stories", "The Deep", "Island Kitchens", "Under Sail"}}},
		{movie("Road of Amber", 2024, 7.2, "12", []string{"Adventure"}, []string{amara, jun},
			"Two rival traders have to share a map, a truck and the last of the water."), scene(0xc2452d, 0xffd27a, 0x3a1210, artwork.Dunes),
			&station{"Cinema", "Entertainment", []string{"Road of Amber", "Behind the Scenes", "The Last Summit", "Short Cuts", "After Midnight"}}},
		{movie("The Quiet Forest", 2022, 8.3, "0", []string{"Family", "Adventure"}, []string{ines},
			"A young fox sets out to learn why the birds have stopped singing."), scene(0x2f8577, 0xe6f2a8, 0x08241c, artwork.Forest),
			&station{"Junior", "Entertainment", []string{"Woodland Tales", "Make It Yourself", "Story Time", "Little Explorers", "Why Is That?"}}},
		{episode(1, 1, "Landfall", "The supply ship leaves a week early."), scene(0x0b1f4a, 0x6fe3c1, 0x050d1f, artwork.Mountains), nil},
		{episode(1, 2, "The Long Night", "A light appears where the chart shows only sea."), scene(0x090f2e, 0x6f86d6, 0x04061a, artwork.Waves), nil},
		{episode(2, 1, "Thaw", "Spring uncovers the camp of an earlier expedition."), scene(0x4a7fb5, 0xffd9c2, 0x10222e, artwork.Forest), nil},
		{movie("Distant Signal", 2026, 7.4, "12", []string{"Science Fiction", "Thriller"}, []string{tomas, amara},
			"The only station on the planet receives a call from its own number."), scene(0x1c0a1e, 0xf2542d, 0x120408, artwork.Mountains), nil},
		{movie("Lavender Summer", 2021, 6.9, "6", []string{"Drama", "Family"}, []string{ines, amara},
			"Three sisters inherit a farm, and have one harvest to agree on what to do with it."), scene(0x7a6bd1, 0xffd6e0, 0x2a1650, artwork.Dunes), nil},
	}
}
