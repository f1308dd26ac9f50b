package viewerapi

// HistoryForm is what the personal rows follow from. Its lists have commas between their items, and an episode stands for
// its series.
type HistoryForm struct {
	// The IDs of the videos and series that the viewer has watched, the latest first. The first ten choose the titles, and
	// no row has any of them.
	Watched string `json:"watched,omitempty"`
	Without string `json:"without,omitempty"` // Further IDs to leave out, such as those that the viewer has dismissed.
	// The channels of the history, each as its name, its duration and its at, with colons between them: news:7200:1800000000000.
	Channels string `json:"channels,omitempty"`
}

// TitlesForm names titles to look up.
type TitlesForm struct {
	IDs       string `json:"ids"`                 // At most 200 IDs, with commas between them.
	Following int    `json:"following,omitempty"` // With 1, the response has the episode after each of these instead, if there is one.
}

// TitleForm names a title.
type TitleForm struct {
	ID string `json:"id"` // Its ID, such as vod/sintel.
}

// ProgrammeForm names a programme.
type ProgrammeForm struct {
	Channel string `json:"channel"`      // The name of its channel.
	At      int64  `json:"at,omitempty"` // A time at which it runs. The default is now.
}

// PersonalHome has the rows of Home that follow from a history. Their titles have no descriptions.
type PersonalHome struct {
	ForYou   []Title   `json:"for_you"`  // Up to 20 movies and series, the most likely first.
	Because  []Because `json:"because"`  // Up to two rows for single titles, the latest first.
	Channels []Title   `json:"channels"` // Up to six usual channels, to be shown before the others that are on now.
}

// Because is a row of what goes with one title.
type Because struct {
	Watched Title   `json:"watched"` // The movie or series for its heading. It is never an adult one.
	Titles  []Title `json:"titles"`  // Up to 12 movies and series.
}
