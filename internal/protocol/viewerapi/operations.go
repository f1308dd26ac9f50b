// Package viewerapi has the types and the operations of the API that edges serve to viewers' apps.
//
// It promises that the OpenAPI document, the reference page and the types of weir's own app are generated from them.
package viewerapi

import (
	_ "embed"

	"weir/internal/protocol/api"
)

// Root is where the API's own paths begin, after the viewer's link or token. It is below /catalog/, so that it takes
// the catalogue's route at an edge.
const Root = "/catalog/viewer/v1/"

// OpenAPI describes the API. The command cmd/weir/reference generates it from [Sections] and the comments of this
// package's types.
//
//go:embed openapi.json
var OpenAPI string

// The sizes of pages.
const (
	DefaultLimit = 50
	MaxLimit     = 200
	RowLength    = 20 // of Home, of similar titles, and by default of a search's results
)

// A Form is a body that is sent as application/x-www-form-urlencoded.
type Form struct{ Fields any }

// Sections returns every operation. Of an operation's four rules only Allow applies: with [api.Anyone] it needs neither
// a link nor a token. After a change here or to a type, run: go run ./cmd/weir/reference
func Sections() []api.Section {
	return []api.Section{
		{Name: "Service", Description: "An app begins with these.", Operations: serviceOperations()},
		{Name: "Browsing", Description: "These list only what the viewer may watch. Any other title is 404, as if it did not exist.", Operations: browsingOperations()},
		{Name: "Profiles", Description: "These need a subscriber's link, and their times are Unix milliseconds. While no origin responds, all but changes to a memory are 503.", Operations: ProfileOperations()},
		{Name: "Login by code", Description: "A television shows a code, and the subscriber confirms it on a device that is logged in.", Operations: LoginOperations()},
		{Name: "Account", Description: "These need the subscriber's own link, which may have expired. After a change without a response, or with 503 change_unconfirmed, log in: another link shows that it was made.", Operations: AccountOperations()},
		{Name: "Playback", Description: "The URIs in playlists are relative, so they keep the viewer's prefix.", Operations: playbackOperations()},
	}
}

func ok(body any) []api.Response { return []api.Response{{Status: 200, Body: body}} }

func optional(name string, typ any, description string) api.Parameter {
	return api.Parameter{Name: name, Type: typ, Description: description}
}

func required(name string, typ any, description string) api.Parameter {
	return api.Parameter{Name: name, Type: typ, Description: description, Required: true}
}

// paged adds the parameters that choose a page of a list.
func paged(others ...api.Parameter) []api.Parameter {
	return append(others, optional("offset", 0, "How many to leave out."), optional("limit", 0, "How many to list: 50 by default, and at most 200."))
}

func serviceOperations() []api.Operation {
	return []api.Operation{
		{ID: "getOpenAPI", Route: "GET " + Root + "openapi.json", Summary: "Get the OpenAPI document", Allow: api.Anyone,
			Responses: ok(api.Media("application/json"))},
		{ID: "getService", Route: "GET " + Root + "service", Summary: "Describe the service", Allow: api.Anyone,
			Responses: ok(Service{})},
		{ID: "getImage", Route: "GET /catalog/images/{id}", Summary: "Get a logo, a poster or another image", Allow: api.Anyone,
			Responses: ok(api.Media("image/*"))},
		{ID: "logIn", Route: "POST /s/login", Summary: "Exchange a name and a password for the subscriber's link", Allow: api.Anyone,
			Body: Form{Credentials{}}, Responses: ok(Login{})},
	}
}

func browsingOperations() []api.Operation {
	const asInForm, sameAsGet = "As in the form.", "It is the GET with its parameters in the body, where no proxy logs them."
	id := required("id", "", "The ID of a title, such as live/news, vod/sintel or series/dragons.")
	group := optional("group", "", "Only the channels of this group.")
	around := optional("around", "", "The name of a channel or an episode. If the list has it, the response is the page with it, whatever the offset.")
	videos := paged(optional("genre", "", "Only those of this genre."), optional("sort", "", "The order: title, which is the default, new, popular or rating."))
	return []api.Operation{
		{ID: "getHome", Route: "GET " + Root + "home", Summary: "Get what is featured, on, new and most watched",
			Responses: ok(Home{})},
		{ID: "postPersonalHome", Route: "POST " + Root + "personal-home", Summary: "Get the rows of Home that follow from a viewer's history",
			Description: "While the service keeps no history, the rows are empty.", Body: Form{HistoryForm{}}, Responses: ok(PersonalHome{})},
		{ID: "getPersonalHome", Route: "GET " + Root + "personal-home", Summary: "Get those rows for a history in the URL",
			Description: "Use the POST instead, since proxies and CDNs log URLs.",
			Query:       []api.Parameter{optional("watched", "", asInForm), optional("without", "", asInForm), optional("channels", "", asInForm)},
			Responses:   ok(PersonalHome{})},
		{ID: "listTitles", Route: "GET " + Root + "titles", Summary: "Look titles up, such as a profile's favourites",
			Description: "The response has the order of the request, and lacks the titles that are gone or that the viewer may not watch.",
			Query: []api.Parameter{required("ids", "", "At most 200 IDs, with commas between them."),
				optional("following", 0, "With 1, the response has the episode after each of these instead, if there is one.")}, Responses: ok(Titles{})},
		{ID: "postTitles", Route: "POST " + Root + "titles", Summary: "Look the titles of a history up", Description: sameAsGet,
			Body: Form{TitlesForm{}}, Responses: ok(Titles{})},
		{ID: "listGenres", Route: "GET " + Root + "genres", Summary: "List the groups of channels and the genres of videos",
			Responses: ok(Genres{})},
		{ID: "listChannels", Route: "GET " + Root + "channels", Summary: "List channels by number, with what is on now and next",
			Query: paged(group, around, optional("number", 0, "Only the channels with this number.")), Responses: ok(Titles{})},
		{ID: "getGrid", Route: "GET " + Root + "grid", Summary: "Get a window of the EPG",
			Description: "Its rows share 20,000 programmes, so each of 200 rows ends after 100.",
			Query: paged(group, around, optional("channel", "", "Only the channel with this name."),
				optional("from", int64(0), "When the window starts. The default is the last full half hour."),
				optional("to", int64(0), "When it ends: three hours later by default, and at most 25.")), Responses: ok(Grid{})},
		{ID: "getProgramme", Route: "GET " + Root + "programme", Summary: "Get a programme with its description",
			Query:     []api.Parameter{required("channel", "", "The name of its channel."), optional("at", int64(0), "A time at which it runs. The default is now.")},
			Responses: ok(Broadcast{})},
		{ID: "postProgramme", Route: "POST " + Root + "programme", Summary: "Get a programme of a history", Description: sameAsGet,
			Body: Form{ProgrammeForm{}}, Responses: ok(Broadcast{})},
		{ID: "listMovies", Route: "GET " + Root + "movies", Summary: "List the videos that are no episodes",
			Query: videos, Responses: ok(Titles{})},
		{ID: "listSeries", Route: "GET " + Root + "series", Summary: "List series",
			Query: videos, Responses: ok(Titles{})},
		{ID: "listEpisodes", Route: "GET " + Root + "episodes", Summary: "List the episodes of a series in their order",
			Query: paged(required("series", "", "The name of the series."), optional("season", 0, "Only those of this season."), around), Responses: ok(Titles{})},
		{ID: "getTitle", Route: "GET " + Root + "title", Summary: "Get the details of a title, and what follows it",
			Query: []api.Parameter{id}, Responses: ok(Details{})},
		{ID: "postTitle", Route: "POST " + Root + "title", Summary: "Get the details of a title of a history", Description: sameAsGet,
			Body: Form{TitleForm{}}, Responses: ok(Details{})},
		{ID: "listSimilar", Route: "GET " + Root + "similar", Summary: "List up to 20 similar movies and series",
			Description: "They share genres, actors or directors with the title. What few titles share counts more, and so does what is much watched.",
			Query:       []api.Parameter{id}, Responses: ok(Titles{})},
		{ID: "search", Route: "GET " + Root + "search", Summary: "Search titles and programmes",
			Query: []api.Parameter{required("q", "", "The words that all have to match, in at most 200 bytes. Case and accents do not count."),
				optional("limit", 0, "How many to list of each kind: 20 by default, and at most 200.")}, Responses: ok(Results{})},
	}
}

func playbackOperations() []api.Operation {
	hls := ok(api.Media("application/vnd.apple.mpegurl"))
	return []api.Operation{
		{ID: "playHLS", Route: "GET /{kind}/{name}/index.m3u8", Summary: "Play a channel or a video as HLS",
			Description: "The kind is live or vod.", Responses: hls},
		{ID: "playSteady", Route: "GET /live/{name}/steady.m3u8", Summary: "Play a channel without low latency", Responses: hls},
		{ID: "playSpan", Route: "GET /live/{name}/{span}/index.m3u8", Summary: "Play a channel's past",
			Description: "The span is @START-END, or @START for one that continues live.", Responses: hls},
		{ID: "playDASH", Route: "GET /{kind}/{name}/index.mpd", Summary: "Play a channel or a video as DASH",
			Responses: ok(api.Media("application/dash+xml"))},
		{ID: "getPoster", Route: "GET /vod/{name}/poster.jpg", Summary: "Get the poster that is stored with a video",
			Responses: ok(api.Media("image/jpeg"))},
		{ID: "getChapters", Route: "GET /vod/{name}/chapters.json", Summary: "Get the chapters of a video, in Apple's format for HLS",
			Responses: ok(api.Media("application/json"))},
		{ID: "getThumbnails", Route: "GET /vod/{name}/thumbnails.vtt", Summary: "Get the thumbnails of a video's time bar",
			Responses: ok(api.Media("text/vtt"))},
		{ID: "report", Route: "POST /{kind}/{name}/_cmcd", Summary: "Report how a title plays, as events of CMCD version 2",
			Body: api.Media("application/cmcd"), Responses: []api.Response{{Status: 204}}},
	}
}
