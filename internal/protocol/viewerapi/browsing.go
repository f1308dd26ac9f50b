package viewerapi

// An Identity is how the operator's service presents itself.
type Identity struct {
	Name    string `json:"name,omitempty"`    // The name of the service.
	Logo    string `json:"logo,omitempty"`    // The path of its logo, which needs no credentials.
	Colour  string `json:"colour,omitempty"`  // Its accent colour, such as #2f81f7.
	Contact string `json:"contact,omitempty"` // How viewers reach the operator, as plain text.
	// Where visitors buy a subscription. Replace {title} by the ID of the title that they want, and {subscriber} by their name. Percent-encode both, and leave them empty if there is none.
	SignUpURL string `json:"sign_up_url,omitempty"`
	RenewURL  string `json:"renew_url,omitempty"` // Where subscribers renew, or buy a package. It has the same placeholders.
}

// A Service is what an app has to know before a viewer logs in.
type Service struct {
	Identity
	Login       bool  `json:"login"`        // The service has subscribers, who can log in.
	Profiles    bool  `json:"profiles"`     // Subscribers have profiles.
	History     bool  `json:"history"`      // Apps may keep what viewers have watched.
	SelfService bool  `json:"self_service"` // Subscribers can change their password, and log their other devices out.
	Time        int64 `json:"time"`         // The time of the edge, for devices whose clocks are wrong.
}

// The kinds of titles.
const (
	Live   = "live"
	Video  = "vod"
	Series = "series"
)

// A Title is a channel, a movie, an episode or a series.
type Title struct {
	Kind      string   `json:"kind" enum:"live,vod,series"` // Movies and episodes are vod. KIND/NAME is the title's ID.
	Name      string   `json:"name"`                        // Its name in paths.
	Title     string   `json:"title"`                       // Its name for viewers.
	Image     string   `json:"image,omitempty"`             // The path or the URL of its logo or poster.
	Backdrop  string   `json:"backdrop,omitempty"`          // The path or the URL of a wide image without text. An episode that has none has that of its series.
	URL       string   `json:"url,omitempty"`               // The path of its HLS playlist. A series has none.
	Genres    []string `json:"genres,omitempty"`            // Its genres, or the groups of a channel.
	AgeRating string   `json:"age_rating,omitempty"`        // Its age rating, as the operator wrote it.
	Adult     bool     `json:"adult,omitempty"`             // It is only for adults.

	Description string `json:"description,omitempty"` // What it is about. Lists have only the first 200 characters.

	Number    int        `json:"number,omitempty"`     // The number of a channel. Those that the operator has not numbered get the free numbers after the others.
	SubNumber int        `json:"sub_number,omitempty"` // The 1 of the number 7.1.
	Radio     bool       `json:"radio,omitempty"`      // The channel has no video.
	CatchUp   int64      `json:"catchup,omitempty"`    // How far back a channel can be watched.
	Now       *Programme `json:"now,omitempty"`        // What a channel shows now.
	Next      *Programme `json:"next,omitempty"`       // What it shows next.
	Event     *Event     `json:"event,omitempty"`      // When the channel is on air, if it is an event.

	Subtitle string  `json:"subtitle,omitempty"` // The sub-title of the programme in a recording. Its title ends with that too, unless the operator has changed it.
	Year     int     `json:"year,omitempty"`     // When a video or a series was released.
	Rating   float64 `json:"rating,omitempty"`   // Its rating, up to 10.
	Duration float64 `json:"duration,omitempty"` // The length of a video.

	Series      string `json:"series,omitempty"`       // The name of an episode's series.
	SeriesTitle string `json:"series_title,omitempty"` // The title of that series.
	SeriesImage string `json:"series_image,omitempty"` // Its poster.
	Season      *int   `json:"season,omitempty"`       // The season of an episode. Specials have 0.
	Episode     int    `json:"episode,omitempty"`      // Its number in that season.
	Episodes    int    `json:"episodes,omitempty"`     // How many episodes of a series the viewer may watch.
}

// A Programme is what a channel shows between two times.
type Programme struct {
	Title       string   `json:"title"`                 // Its title.
	Subtitle    string   `json:"subtitle,omitempty"`    // The title of the episode, or who plays.
	Categories  []string `json:"categories,omitempty"`  // Up to five genres.
	Image       string   `json:"image,omitempty"`       // The path of its image, which may be 404.
	Description string   `json:"description,omitempty"` // What it is about. Only getProgramme and getTitle have it.
	Start       int64    `json:"start"`                 // When it starts.
	End         int64    `json:"end"`                   // When it ends.
	URL         string   `json:"url,omitempty"`         // The path of an HLS playlist that begins with it, if it has started and catch-up reaches it.
	Adult       bool     `json:"adult,omitempty"`       // It is only for adults, although its channel is not.
	Locked      bool     `json:"locked,omitempty"`      // It is above the profile's age limit. It has its channel's title, and nothing else but its times.
}

// Counts say what a viewer may watch, and so which sections an app needs.
type Counts struct {
	Channels int `json:"channels"` // The number of channels.
	Movies   int `json:"movies"`   // The number of videos that are no episodes.
	Series   int `json:"series"`   // The number of series.
}

// Home has the rows of an app's first screen, with at most 20 titles each.
type Home struct {
	Counts   Counts  `json:"counts"`             // What the viewer may watch.
	OnlyFree bool    `json:"only_free"`          // The viewer has not logged in, and sees only free titles.
	Featured []Title `json:"featured,omitempty"` // What Home leads with: live events, and then the titles that the operator has chosen.
	OnNow    []Title `json:"on_now"`             // Live events, and then the channels that are always on air, the most watched first.
	Upcoming []Title `json:"upcoming,omitempty"` // Events that have not started, the next one first.
	Replays  []Title `json:"replays,omitempty"`  // Events that have ended and can still be watched, the latest first.
	New      []Title `json:"new"`                // The movies and series that were added last.
	Popular  []Title `json:"popular"`            // The most watched movies and series. It is empty until some were watched.
}

// Titles are a page of a list.
type Titles struct {
	Total  int     `json:"total"`  // The length of the whole list.
	Offset int     `json:"offset"` // How many titles come before this page.
	Titles []Title `json:"titles"` // The titles of this page.
}

// A Genre is a genre of videos, or a group of channels.
type Genre struct {
	Name  string `json:"name"`  // Its name, for viewers and for queries.
	Count int    `json:"count"` // How many of its titles the viewer may watch.
}

// Genres has at most 1,000 entries in each list.
type Genres struct {
	Channels []Genre `json:"channels"` // The groups of channels, in the order of their first channels.
	Movies   []Genre `json:"movies"`   // The genres of movies, the largest first.
	Series   []Genre `json:"series"`   // The genres of series, the largest first.
}

// A Grid is a window of the EPG.
type Grid struct {
	Total  int       `json:"total"`  // The number of channels in the whole list.
	Offset int       `json:"offset"` // How many channels come before this page.
	From   int64     `json:"from"`   // When the window starts.
	To     int64     `json:"to"`     // When it ends.
	Rows   []GridRow `json:"rows"`   // One row for each channel.
}

// A GridRow is one channel in a window of the EPG.
type GridRow struct {
	Channel    Title       `json:"channel"`    // The channel.
	Programmes []Programme `json:"programmes"` // Its programmes in the window, by start. They never overlap, but may leave gaps.
}

// A Broadcast is a programme with its channel.
type Broadcast struct {
	Channel   Title     `json:"channel"`   // The channel.
	Programme Programme `json:"programme"` // The programme.
}

// Details are all that is known about a title.
type Details struct {
	Title
	Cast      []string `json:"cast,omitempty"`      // Its actors.
	Directors []string `json:"directors,omitempty"` // Its directors.
	Seasons   []Season `json:"seasons,omitempty"`   // The seasons of a series, with the specials last.
	Preceding *Title   `json:"preceding,omitempty"` // The episode or the channel before it. The last channel precedes the first.
	Following *Title   `json:"following,omitempty"` // The next episode or channel, or the first episode of a series.

	LockedUntil int64 `json:"locked_until,omitempty"` // The end of the channel's last programme above the profile's age limit that has begun. A timeshift has to start there or later.
}

// A Season is a part of a series.
type Season struct {
	Number   int `json:"number"`   // Its number. Specials have 0.
	Episodes int `json:"episodes"` // How many of its episodes the viewer may watch.
}

// Results are what a search has found, with the best matches first.
type Results struct {
	Channels   []Title     `json:"channels"`   // Channels, by title, number or group, and events also by their description.
	Movies     []Title     `json:"movies"`     // Movies and recordings, by title, sub-title, year, genre or cast.
	Series     []Title     `json:"series"`     // Series, likewise.
	Episodes   []Title     `json:"episodes"`   // Episodes, by their own title and that of their series.
	Programmes []Broadcast `json:"programmes"` // Programmes that are on, will come or can be watched by catch-up, by title, sub-title or category. The nearest in time come first.
}

// A Login is what a subscriber's device keeps.
type Login struct {
	Link string `json:"link"` // The prefix of their paths, such as /s/CODE.
	Name string `json:"name"` // Their name.
}

// Credentials are a subscriber's name and password.
type Credentials struct {
	Username    string `json:"username"`               // Their name.
	Password    string `json:"password"`               // Their password.
	EvenExpired bool   `json:"even_expired,omitempty"` // With true, an expired subscriber gets their link too, by which an app can show their expiry.
}
