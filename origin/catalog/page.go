package catalog

// A page is what /catalog.json and the paths below /catalog/ answer.
type page struct {
	Page     int            `json:"page"`
	Pages    int            `json:"pages"`
	Total    int            `json:"total"`
	Next     string         `json:"next,omitempty"`
	Tags     []tagEntry     `json:"tags,omitempty"`
	Channels []channelEntry `json:"channels"`
	Films    []filmEntry    `json:"films"`
}

type tagEntry struct {
	Name  string `json:"name"`
	URL   string `json:"url"`
	Count int    `json:"count"`
}

type channelEntry struct {
	Name        string        `json:"name"`
	Title       string        `json:"title"`
	Description string        `json:"description,omitempty"`
	Logo        string        `json:"logo,omitempty"`
	Tags        []string      `json:"tags,omitempty"`
	Number      int           `json:"number,omitempty"`
	GuideID     string        `json:"guide_id"`
	URL         string        `json:"url"`
	CatchUp     *catchUpEntry `json:"catchup,omitempty"`
	Now         *Programme    `json:"now,omitempty"`
	Next        *Programme    `json:"next,omitempty"`
}

type catchUpEntry struct {
	Seconds int64  `json:"seconds"`
	URL     string `json:"url"`
}

type filmEntry struct {
	Name        string   `json:"name"`
	Title       string   `json:"title"`
	Description string   `json:"description,omitempty"`
	Poster      string   `json:"poster,omitempty"`
	Tags        []string `json:"tags,omitempty"`
	URL         string   `json:"url"`
	Duration    float64  `json:"duration"` // in seconds
}
