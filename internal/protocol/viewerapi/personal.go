package viewerapi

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
