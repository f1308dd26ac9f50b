package viewerapi

import "weir/internal/protocol/api"

// ProfileFields are what a subscriber chooses for a profile.
type ProfileFields struct {
	Name     string `json:"name"`                // One line of 1 to 40 characters.
	Colour   int    `json:"colour"`              // Which of the app's colours it has, from 0 to 15.
	AgeLimit *int   `json:"age_limit,omitempty"` // Makes it a child's, who may watch ratings up to this age, from 0 to 21.
	Unrated  bool   `json:"unrated,omitempty"`   // The child may also watch titles without a rating.
}

// A NewProfile is the request for another profile.
type NewProfile struct {
	ProfileFields
	Key string `json:"key,omitempty"` // A random text. A repeat of the request with the same one adds no second profile.
}

// A ProfileChange has all fields of a profile, as they are to be.
type ProfileChange struct {
	ProfileFields
	Was *ProfileFields `json:"was,omitempty"` // What the form showed. Only the fields that differ from it are changed.
}

// A Profile is one of the people who share a subscription.
type Profile struct {
	ID string `json:"id"` // That of the first one is main.
	ProfileFields
	Link string `json:"link"` // The prefix of all its requests. A child's changes with the age limit.
}

// Profiles are those that a link may use.
type Profiles struct {
	Profiles []Profile `json:"profiles"` // The oldest comes first.
	HasPIN   bool      `json:"has_pin"`  // The subscriber has set a PIN.
	Child    bool      `json:"child"`    // The link is a child's, so the list has only their profile, or none once that is removed.
	Max      int       `json:"max"`      // How many a subscriber may have.
}

// A PIN keeps children in their profiles.
type PIN struct {
	PIN string `json:"pin"` // Four to eight digits.
}

// A MemoryItem is a title in a history, or among favourites.
type MemoryItem struct {
	Kind     string  `json:"kind" enum:"live,vod,series"` // The title's kind.
	Name     string  `json:"name"`                        // The title's name, of at most 200 bytes. A past programme or an event is a vod with the name CHANNEL/@START, in Unix seconds.
	At       int64   `json:"at"`                          // When the item changed, in Unix milliseconds. The later change wins.
	Removed  bool    `json:"removed,omitempty"`           // The viewer has removed the title from the list. In a history, that also dismisses it from the personal rows of Home.
	Position float64 `json:"position,omitempty"`          // How many seconds of a video they have watched. For a channel that they left behind live, the Unix seconds of that picture.
	Duration float64 `json:"duration,omitempty"`          // How many seconds it has. For a channel, how many the profile has spent on it, halved every 14 days up to this change.
	Finished bool    `json:"finished,omitempty"`          // They have watched it to the end.
	Series   string  `json:"series,omitempty"`            // The name of an episode's series.
}

// Languages are those that a profile prefers.
type Languages struct {
	Audio     string `json:"audio,omitempty"`     // A language tag. After -x- it may have the track's role (ad, sdh, dialogue or comment) and a checksum of its name.
	Subtitles string `json:"subtitles,omitempty"` // Such a tag, or off.
	At        int64  `json:"at"`                  // When they changed, in Unix milliseconds. The later change wins.
}

// A Memory is what a profile remembers, or a change to that.
type Memory struct {
	History    []MemoryItem `json:"history,omitempty"`    // The latest comes first.
	Favourites []MemoryItem `json:"favourites,omitempty"` // The latest comes first.
	Languages  Languages    `json:"languages,omitzero"`   // Those of audio and subtitles.
	Cleared    int64        `json:"cleared,omitempty"`    // The history up to this time is deleted, in Unix milliseconds.
}

// A Clock lets a device correct the times of its changes.
type Clock struct {
	Now int64 `json:"now"` // The time of the edge, in Unix milliseconds.
}

// A StoredMemory is all that the service remembers of a profile.
type StoredMemory struct {
	Memory
	Clock
}

// A LoginCode is what a television shows, and a subscriber confirms.
type LoginCode struct {
	Code string `json:"code"` // Eight letters. Case, spaces and hyphens do not count.
}

// A LoginSecret proves that a device is the one that shows a code.
type LoginSecret struct {
	Secret string `json:"secret"` // The device shows it to nobody.
}

// A PendingLogin waits for a subscriber to confirm its code.
type PendingLogin struct {
	LoginCode
	LoginSecret
	ExpiresIn int `json:"expires_in"` // For how many seconds the code works.
	Interval  int `json:"interval"`   // How many seconds to wait between polls.
}

// A LoginState is empty until a subscriber has confirmed the code.
type LoginState struct {
	Link string `json:"link,omitempty"` // The subscriber's link.
	Name string `json:"name,omitempty"` // The subscriber's name.
}

// ProfileOperations returns the operations on a subscriber's profiles.
func ProfileOperations() []api.Operation {
	const all, one = Root + "profiles", Root + "profiles/{id}"
	return []api.Operation{
		{ID: "listProfiles", Route: "GET " + all, Summary: "List the profiles",
			Description: "A device that enters a child's profile has to forget the subscriber's link.", Responses: ok(Profiles{})},
		{ID: "addProfile", Route: "POST " + all, Summary: "Add a profile",
			Description: "The reasons of a 409 are pin_needed for a child's profile before there is a PIN, and too_many_profiles.",
			Body:        NewProfile{}, Responses: ok(Profiles{})},
		{ID: "changeProfile", Route: "POST " + one, Summary: "Replace the fields of a profile",
			Description: "The profile main cannot be a child's.", Body: ProfileChange{}, Responses: ok(Profiles{})},
		{ID: "removeProfile", Route: "POST " + one + "/remove", Summary: "Remove a profile with its memory",
			Description: "The profile main cannot be removed.", Responses: ok(Profiles{})},
		{ID: "setPIN", Route: "POST " + Root + "pin", Summary: "Set the PIN", Body: PIN{}, Responses: ok(Profiles{})},
		{ID: "leaveProfile", Route: "POST " + Root + "leave", Summary: "Exchange a child's link and the PIN for the subscriber's link",
			Description: "A wrong PIN is 403 wrong_pin. After five of them the response is 429 rate_pin, with Retry-After.",
			Body:        PIN{}, Responses: ok(Login{})},
		{ID: "getMemory", Route: "GET " + one + "/memory", Summary: "Get a profile's history, favourites and languages",
			Description: "A device merges this into its copy, and then sends what it has that is newer.", Responses: ok(StoredMemory{})},
		{ID: "changeMemory", Route: "POST " + one + "/memory", Summary: "Merge up to 100 items into a profile's memory",
			Description: "Changes may arrive late, twice and in any order. After 429 or 503, send them again later.",
			Body:        Memory{}, Responses: ok(Clock{})},
	}
}

// LoginOperations returns the operations by which a subscriber logs another device in.
func LoginOperations() []api.Operation {
	return []api.Operation{
		{ID: "startLogin", Route: "POST " + Root + "login/code", Summary: "Get a code to show", Allow: api.Anyone,
			Responses: ok(PendingLogin{})},
		{ID: "pollLogin", Route: "POST " + Root + "login/poll", Summary: "Get the link, once the code is confirmed", Allow: api.Anyone,
			Description: "After 410 code_expired, get a new code.", Body: LoginSecret{}, Responses: ok(LoginState{})},
		{ID: "confirmLogin", Route: "POST " + Root + "login/confirm", Summary: "Give the subscriber's link to the device that shows a code",
			Description: "A wrong code is 404 no_such_code.", Body: LoginCode{}, Responses: ok(LoginCode{})},
	}
}
