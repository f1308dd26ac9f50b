package api

import "time"

// Sections returns every operation of the API; [Pages] has the rest of an admin listener.
// After a change here or to a type, run: go run ./cmd/weir/reference
func Sections() []Section {
	return []Section{
		{"Node", "Every admin listener serves these.", OnAll, nodeOperations()},
		{"Settings", "Settings are config keys that hold for all nodes. A key in a node's file wins there.", OnOrigin, settingsOperations()},
		{"Channels", "A change responds with the channel, and may be repeated.", OnOrigin, channelOperations()},
		{"Stream keys", "A publisher is an encoder, or a group of them, with one stream key.", OnOrigin, publisherOperations()},
		{"VOD", "VOD titles are made from files, and assets are cut from channels. They share their names, and need store.dir.", OnOrigin, vodOperations()},
		{"Catalogue and EPG", "The catalogue is what apps and the player list.", OnOrigin, catalogOperations()},
		{"Schedules", "A scheduled channel airs VOD titles and assets by the clock, without an encoder. It needs store.dir.", OnOrigin, scheduleOperations()},
		{"Encryption", "A setting holds for a name, also before its title exists and after it is removed.", OnOrigin, encryptionOperations()},
		{"Rights", "Edges serve a limited title only in its countries, and a free one without a token. A setting holds for a name, also before its title exists.", OnOrigin, rightsOperations()},
		{"Subscribers", "Subscribers are customers with a name, a password and a link, and packages say what they may watch. They need subscribers.secret_file.", OnOrigin, subscriberOperations()},
		{"Secrets", "A node responds for its cluster, its pair or fleet, and its admin.origins. No response shows a secret.", OnOrigin | OnEdge, secretOperations()},
		{"Store", "An origin keeps operators' changes in its store of records.", OnOrigin, storeOperations()},
		{"Fleet", "Every node of a fleet serves these, and the operations about channels for the whole fleet.", OnOrigin | OnEncoder, fleetOperations()},
		{"Viewers' tokens", "Edges sign, check and revoke the tokens of viewers.", OnEdge, tokenOperations()},
		{"Viewers", "Any edge responds for its whole cluster.", OnEdge, viewerOperations()},
		{"Purges", "A purge removes objects from the caches of all edges.", OnEdge, purgeOperations()},
		{"Cluster", "Any edge responds for its whole cluster.", OnEdge, clusterOperations()},
	}
}

// ok is the only response of most operations.
func ok(body any) []Response { return []Response{{200, body, ""}} }

// optional is a parameter that may be left out.
func optional(name string, typ any, description string) Parameter {
	return Parameter{name, typ, description, false}
}

// required is a parameter that must be given.
func required(name string, typ any, description string) Parameter {
	return Parameter{name, typ, description, true}
}

// newest are the parameters of a list that begins with its newest entries.
func newest() []Parameter {
	return []Parameter{optional("q", "", "Only the entries that have all these words."), optional("offset", 0, "How many to leave out."),
		optional("limit", 0, "How many to list at most. The default is 100.")}
}

func nodeOperations() []Operation {
	return []Operation{
		{ID: "getOpenAPI", Route: "GET /api/v1/openapi.json", Summary: "Get the OpenAPI document",
			Allow: Anyone, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Media("application/json"))},
		{ID: "getNode", Route: "GET /api/v1/node", Summary: "Describe the node and the caller",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Node{})},
		{ID: "listMachines", Route: "GET /api/v1/machines", Summary: "List the machines with their use and their problems",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Machines{})},
		{ID: "makeLoginCode", Route: "POST /api/v1/login-codes", Summary: "Make the code of a login link",
			Allow: TokenHolders, Redact: Nothing, Audit: Logged, Forward: Nowhere,
			Description: "It needs a lasting admin token, which may be read-only. The code works once, within 15 minutes.", Responses: []Response{{201, LoginCode{}, ""}}},
		{ID: "logIn", Route: "POST /api/v1/login", Summary: "Log in",
			Allow: Anyone, Redact: Nothing, Audit: Logged, Forward: Nowhere,
			Body: LoginRequest{}, Responses: ok(Login{}),
			Description: "It exchanges a code, or a lasting admin token, for a token that has the same rights for 7 days."},
		{ID: "listChanges", Route: "GET /api/v1/changes", Summary: "List who changed what",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query: newest(), Responses: ok(Changes{}),
			Description: "An edge adds the changes of the other edges, and those of its admin.origins."},
		{ID: "getHealthy", Route: "GET /-/healthy", Summary: "Check that the process runs",
			Allow: Anyone, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Media("text/plain"))},
		{ID: "getReady", Route: "GET /-/ready", Summary: "Check that the node should receive traffic",
			Allow: Anyone, Redact: AllButState, Audit: Silent, Forward: Nowhere,
			Description: "weir serve tells another machine only the state, unless it shows a token.",
			Responses:   []Response{{200, Status{}, "The node is ready."}, {503, Status{}, "The node is not ready, and reasons says why."}}},
		{ID: "getMetrics", Route: "GET /metrics", Summary: "Get the metrics for Prometheus",
			Allow: Monitors, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: append(ok(Media("text/plain")), Response{401, Media("text/plain"), "The node is a weir serve, which requires a token of other machines."})},
		{ID: "reload", Route: "POST /-/reload", Summary: "Reload the config file",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It does what SIGHUP does.",
			Responses: []Response{{200, Reload{}, "The config was reloaded."}, {400, Media("text/plain"), "The config has problems, and nothing was changed."},
				{401, Media("text/plain"), "The token is missing or wrong."}, {403, Media("text/plain"), "The token is read-only, or none is configured."}}},
	}
}

func channelOperations() []Operation {
	const both = OnOrigin | OnEncoder
	return []Operation{
		{ID: "listChannels", Route: "GET /api/v1/channels", On: both, Summary: "List the channels",
			Allow: Local, Redact: URLPaths, Audit: Silent, Forward: ToAllChannels,
			Query: []Parameter{
				optional("q", "", "Each of its words must be in the name, title, number or groups. With order, the best matches come first."),
				optional("state", "", "A value of status, or problem for the channels that have problems."),
				optional("order", "", "name (the default), number, or status, which has the live channels first and then goes by number."),
				optional("offset", 0, "How many channels are skipped."), optional("limit", 0, "How many are listed at most."),
			}, Responses: ok(Channels{})},
		{ID: "getChannel", Route: "GET /api/v1/channels/{channel}", On: both, Summary: "Get a channel",
			Allow: Local, Redact: URLPaths, Audit: Silent, Forward: ToChannel,
			Responses: ok(Channel{})},
		{ID: "removeChannel", Route: "DELETE /api/v1/channels/{channel}", On: both, Summary: "Remove a channel",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannel,
			Description: "Its playlists and uploads get 410 at once, and weir stops encoding it. The name is free when its media have expired. Its archive is deleted unless another origin has uploaded to it.",
			Query:       []Parameter{optional("force", false, "True deletes the archive even if another origin has uploaded to it.")}, Responses: ok(Channel{})},
		{ID: "getDefinition", Route: "GET /api/v1/channels/{channel}/encoder", On: both, Summary: "Get a channel's settings",
			Allow: Private, Redact: URLPaths, Audit: Silent, Forward: ToChannel,
			Description: "A name that no channel has gets the defaults, and the version new.", Responses: ok(Definition{})},
		{ID: "defineChannel", Route: "PUT /api/v1/channels/{channel}/encoder", On: both, Summary: "Add or change a channel",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannel,
			Description: "The body has the channel's config keys, and channels.defaults supplies the rest. Files, devices and FFmpeg options are refused. With a version it fails with 409 if the channel has changed since, or exists although the version is new. Without one, it keeps the catalogue's keys that it does not name. A live channel restarts if it must. The response has a warning if the node has nowhere to keep the change.",
			Body:        Settings{}, Responses: ok(Channel{})},
		{ID: "forgetChannel", Route: "DELETE /api/v1/channels/{channel}/encoder", On: both, Summary: "Delete a channel's definition",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannel,
			Description: "The media that are published stay.", Responses: ok(Channel{})},
		{ID: "startChannel", Route: "POST /api/v1/channels/{channel}/start", On: both, Summary: "Open a channel's inputs",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannel,
			Responses: ok(Channel{})},
		{ID: "stopChannel", Route: "POST /api/v1/channels/{channel}/stop", On: both, Summary: "Close a channel's inputs",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannel,
			Responses: ok(Channel{})},
		{ID: "endChannel", Route: "POST /api/v1/channels/{channel}/end", Summary: "End a channel",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannel,
			Description: "The origin publishes what is complete, ends every playlist and refuses uploads. After an hour the channel keeps only its name, which stays closed to encoders. The latest ingest.max_channels such names are kept.",
			Responses:   ok(Channel{})},
		{ID: "resumeChannel", Route: "POST /api/v1/channels/{channel}/resume", Summary: "Resume a channel that was ended",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannel,
			Description: "The origin accepts uploads again, and numbers and dates continue.", Responses: ok(Channel{})},
		{ID: "switchEncoder", Route: "POST /api/v1/channels/{channel}/switch", Summary: "Choose the encoder on air",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannelUnstored,
			Body: SwitchRequest{}, Responses: ok(Channel{})},
		{ID: "listDateRanges", Route: "GET /api/v1/channels/{channel}/dateranges", Summary: "List a channel's date ranges",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: ToChannel,
			Responses: ok(DateRanges{})},
		{ID: "addDateRange", Route: "POST /api/v1/channels/{channel}/dateranges", Summary: "Add a date range, or attributes to one",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannelUnstored,
			Body:      DateRange{},
			Responses: []Response{{201, DateRange{}, "The range is new."}, {200, DateRange{}, "The range existed, and has the attributes now."}}},
		{ID: "importChannels", Route: "POST /api/v1/import", Summary: "Import a list of channels",
			Allow: Operators, Redact: Nothing, Audit: ListedUnlessDryRun, Forward: Nowhere,
			Description: "It does what weir channel import does. The body may have 32 MiB.", Body: ImportRequest{}, Responses: ok(Import{})},
	}
}

func publisherOperations() []Operation {
	return []Operation{
		{ID: "listPublishers", Route: "GET /api/v1/publishers", Summary: "List the publishers",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query: []Parameter{
				optional("channel", "", "Only those that may push to this channel."), optional("q", "", "Each of its words must be in the name or the channels."),
				optional("offset", 0, "How many publishers are skipped."), optional("limit", 0, "How many are listed at most."),
			}, Responses: ok(Publishers{})},
		{ID: "addPublisher", Route: "POST /api/v1/publishers", Summary: "Make a stream key",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It fails with 409 if the name is taken, ingest is open or the origin has no store.", Body: PublisherRequest{},
			Responses: []Response{{201, Publisher{}, "The publisher, with the secret that is shown only this once."}}},
		{ID: "withdrawPublisher", Route: "DELETE /api/v1/publishers/{name}", Summary: "Withdraw a stream key",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It fails with 409 if the key is in ingest.keys_file.", Responses: ok(Publisher{})},
	}
}

func vodOperations() []Operation {
	file := Media("application/octet-stream")
	return []Operation{
		{ID: "listVOD", Route: "GET /api/v1/vod", Summary: "List the VOD titles and assets",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query: append(paged("name or title"), optional("order", "", "name, which is the default, or newest.")), Responses: ok(Assets{})},
		{ID: "getVOD", Route: "GET /api/v1/vod/{name}", Summary: "Get a VOD title or an asset",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(OneOf{Film{}, Asset{}})},
		{ID: "cutAsset", Route: "POST /api/v1/vod", Summary: "Cut an asset from a channel",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannelsAssets,
			Description: "The asset consists of whole segments.",
			Body:        AssetRequest{}, Responses: []Response{{201, Asset{}, "The asset, which plays at once."}}},
		{ID: "uploadVOD", Route: "PUT /api/v1/vod/{name}", Summary: "Upload a file in one request",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToJob,
			Description: "The body is the file itself, of vod.max_size at most. For an upload that can resume, start a job instead.",
			Query: []Parameter{
				optional("file", "", "What messages call the source."),
				optional("ladder", "", "The renditions, such as 720p. The default is vod.ladder."),
				optional("burn_subtitles", "", "The language or number of the subtitles to draw into the video, or none. The default is vod.burn_subtitles."),
				optional("accept_damage", false, "True makes damage that FFmpeg conceals a note instead of an error. False stands for vod.accept_damage."),
				optional("field_rate", false, "True makes a frame of each field of interlaced video. False stands for vod.field_rate."),
				optional("loudness", 0, "The loudness to which each audio track is levelled, from -40 to -10 LUFS. 0 stands for vod.loudness."),
				optional("surround", "", "The codec of a second audio group: source, ac3 or eac3. The default is vod.surround."),
				optional("off", "", "The options that are off even if the config turns them on, with commas between them: accept_damage, field_rate or loudness."),
				optional("replace", false, "True replaces a title of that name, and its job."),
				optional("encryption", "", "How the title is encrypted: none, cbcs, cenc, cbcs-cenc or aes-128. Without it, the name keeps its setting."),
			}, Body: file, Responses: []Response{{202, Job{}, "The job that makes the title."}}},
		{ID: "removeVOD", Route: "DELETE /api/v1/vod/{name}", Summary: "Remove a VOD title or an asset",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "Its playlists get 410, though caches may keep them for an hour. Its media stay for as long as it plays.",
			Query:       []Parameter{optional("version", "", "It is removed only if it has this version.")}, Responses: ok(RemovedAsset{})},
		{ID: "listSubtitles", Route: "GET /api/v1/vod/{name}/subtitles", Summary: "List the subtitles of a video",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(Subtitles{})},
		{ID: "setSubtitles", Route: "PUT /api/v1/vod/{name}/subtitles/{id}", Summary: "Add or replace subtitles",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "The body is a file of SRT, ASS, WebVTT or another text format, in any common encoding. The ID is that of the subtitles to replace, or else a language and a role, such as de, en.sdh or fr.forced.default.",
			Body:        file, Responses: ok(Subtitles{})},
		{ID: "removeSubtitles", Route: "DELETE /api/v1/vod/{name}/subtitles/{id}", Summary: "Remove subtitles",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Responses: ok(Subtitles{})},
		{ID: "setPoster", Route: "PUT /api/v1/vod/{name}/poster", Summary: "Give a video a poster",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "The body is an image in JPEG, PNG, WebP or GIF.", Body: file, Responses: ok(Listing{})},
		{ID: "resetPoster", Route: "DELETE /api/v1/vod/{name}/poster", Summary: "Take back that poster",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Responses: ok(Listing{})},
		{ID: "listJobs", Route: "GET /api/v1/jobs", Summary: "List the jobs",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: ToAllJobs,
			Query: append(paged("name or file"), optional("order", "", "oldest, which is the default, or active: those under way, and then those that ended last.")), Responses: ok(Jobs{})},
		{ID: "suggestVODName", Route: "GET /api/v1/vod-name", Summary: "Suggest a name for a file",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query: []Parameter{required("file", "", "The file's name, in any script.")}, Responses: ok(VODName{})},
		{ID: "startJob", Route: "POST /api/v1/jobs", Summary: "Start the upload of a video",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToJob,
			Body:      JobRequest{},
			Responses: []Response{{201, Job{}, "The job is new."}, {200, Job{}, "The same request has started this job before."}}},
		{ID: "getJob", Route: "GET /api/v1/jobs/{film}", Summary: "Get a job",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: ToJob,
			Responses: ok(Job{})},
		// The job stands for the pieces of its upload among the changes.
		{ID: "uploadSource", Route: "PUT /api/v1/jobs/{film}/source", Summary: "Upload a job's source, or a part of it",
			Allow: Operators, Redact: Nothing, Audit: Logged, Forward: ToJob,
			Description: "The body is the file from offset on. The job is queued when it has received all of it.",
			Query:       []Parameter{required("id", "", "The job's ID."), required("offset", int64(0), "The number of bytes that the job has received.")},
			Body:        file, Responses: ok(Job{})},
		{ID: "setSidecars", Route: "PUT /api/v1/jobs/{film}/sidecars", Summary: "Give a video its subtitles, posters and details",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToJob,
			Description: "They go to the job, or without encoding to the title that it has made. The body may have 64 MiB.", Body: Sidecars{}, Responses: ok(SidecarNotes{})},
		{ID: "readTree", Route: "POST /api/v1/vod-tree", Summary: "Find the videos among a folder's files",
			Allow: Operators, Redact: Nothing, Audit: Logged, Forward: AfterSync,
			Description: "It reads the paths as vod.library does, and changes nothing. Start a job for each video, and send its sidecars.", Body: TreeRequest{}, Responses: ok(Tree{})},
		{ID: "listFolders", Route: "GET /api/v1/vod-folders", Summary: "List what is ignored in vod.library and vod.watch",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query: paged("path or reason"), Responses: ok(Folders{})},
		{ID: "retryJob", Route: "POST /api/v1/jobs/{film}/retry", Summary: "Continue a failed job whose work was kept",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToJob,
			Query: []Parameter{optional("replace", false, "True replaces the title that has the name now.")}, Responses: ok(Job{})},
		{ID: "cancelJob", Route: "DELETE /api/v1/jobs/{film}", Summary: "Cancel a job and delete its work",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToJob,
			Responses: ok(Job{})},
	}
}

// paged returns the parameters of a long list, whose items are searched by these fields.
func paged(fields string) []Parameter {
	return []Parameter{
		optional("q", "", "Words that must all occur in an item's "+fields+". Case does not count."),
		optional("offset", 0, "How many matching items to skip."),
		optional("limit", 0, "How many items to list at most. The default is all."),
	}
}

func encryptionOperations() []Operation {
	all := []Operation{{ID: "listEncryption", Route: "GET /api/v1/encryption", Summary: "List what is encrypted",
		Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
		Query: paged("path"), Responses: ok(Encryptions{})}}
	for _, k := range []struct{ id, path, what string }{{"Default", "all", "all channels and videos"},
		{"Channel", "channels/{name}", "a channel"}, {"Video", "videos/{name}", "a VOD title or an asset"}, {"Series", "series/{name}", "the episodes of a series"}} {
		path := " /api/v1/encryption/" + k.path
		all = append(all,
			Operation{ID: "get" + k.id + "Encryption", Route: "GET" + path, Summary: "Get the encryption of " + k.what,
				Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
				Responses: ok(Encryption{})},
			Operation{ID: "set" + k.id + "Encryption", Route: "PUT" + path, Summary: "Set the encryption of " + k.what,
				Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
				Body: EncryptionRequest{}, Responses: ok(Encryption{})},
			Operation{ID: "reset" + k.id + "Encryption", Route: "DELETE" + path, Summary: "Take back the encryption of " + k.what,
				Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
				Responses: ok(Encryption{})})
	}
	return append(all,
		Operation{ID: "listChannelKeys", Route: "GET /api/v1/encryption/channels/{name}/keys", Summary: "List the key IDs of a channel",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Description: "The list has up to 100 key periods of each scheme. It ends with the last keys that are known and start within an hour.",
			Query:       []Parameter{optional("from", time.Time{}, "The date of the first segments. The default is now.")}, Responses: ok(ContentKeys{})},
		Operation{ID: "listVideoKeys", Route: "GET /api/v1/encryption/videos/{name}/keys", Summary: "List the key IDs of a VOD title or an asset",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Description: "weir fetches a vendor's keys for this, if no viewer has needed them yet.", Responses: ok(ContentKeys{})})
}

func scheduleOperations() []Operation {
	return []Operation{
		{ID: "listSchedules", Route: "GET /api/v1/schedules", Summary: "List the scheduled channels",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query: paged("name"), Responses: ok(ScheduledChannels{})},
		{ID: "getSchedule", Route: "GET /api/v1/schedules/{channel}", Summary: "Get a scheduled channel with its entries",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(ScheduledChannel{})},
		{ID: "setSchedule", Route: "PUT /api/v1/schedules/{channel}", Summary: "Make a scheduled channel, or replace its settings",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannelsCatalog,
			Description: "A changed schedule takes effect when the programme on air ends. A live channel's name is refused, and so is a channel that a config file defines.",
			Body:        ScheduleRequest{}, Responses: []Response{{200, ScheduledChannel{}, "The channel was changed."}, {201, ScheduledChannel{}, "The channel was made."}}},
		{ID: "removeSchedule", Route: "DELETE /api/v1/schedules/{channel}", Summary: "Remove a scheduled channel",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "It goes off the air at once. Its VOD titles stay.",
			Query:       []Parameter{optional("version", "", "It is removed only if it has this version.")}, Responses: ok(RemovedSchedule{})},
	}
}

func catalogOperations() []Operation {
	var at time.Time
	return []Operation{
		{ID: "listNowAndNext", Route: "GET /api/v1/catalog/channels", Summary: "List what is on now and next on each channel",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query: paged("name or title"), Responses: ok(Guide{})},
		{ID: "getChannelListing", Route: "GET /api/v1/catalog/channels/{name}", Summary: "Get a channel's listing",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(Listing{})},
		{ID: "editChannelListing", Route: "PATCH /api/v1/catalog/channels/{name}", Summary: "Change a channel's listing",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: Listing{}, Responses: ok(Listing{})},
		{ID: "resetChannelListing", Route: "DELETE /api/v1/catalog/channels/{name}", Summary: "Undo all changes to a channel's listing",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Responses: ok(Listing{})},
		{ID: "getFilmListing", Route: "GET /api/v1/catalog/films/{name}", Summary: "Get the listing of a VOD title or an asset",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(Listing{})},
		{ID: "editFilmListing", Route: "PATCH /api/v1/catalog/films/{name}", Summary: "Change the listing of a VOD title or an asset",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: Listing{}, Responses: ok(Listing{})},
		{ID: "resetFilmListing", Route: "DELETE /api/v1/catalog/films/{name}", Summary: "Undo all changes to the listing of a VOD title or an asset",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Responses: ok(Listing{})},
		{ID: "listSeries", Route: "GET /api/v1/catalog/series", Summary: "List the series",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query: paged("name or title"), Responses: ok(SeriesList{})},
		{ID: "getSeries", Route: "GET /api/v1/catalog/series/{name}", Summary: "Get a series with its episodes",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(Series{})},
		{ID: "editSeries", Route: "PATCH /api/v1/catalog/series/{name}", Summary: "Change the listings of all its episodes",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: SeriesChange{}, Responses: ok(Series{})},
		{ID: "setSeriesPoster", Route: "PUT /api/v1/catalog/series/{name}/poster", Summary: "Give a series a poster",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "The body is an image in JPEG, PNG, WebP or GIF. It is stored with the first and the last episode that are not hidden.", Body: Media("application/octet-stream"), Responses: ok(Series{})},
		{ID: "resetSeriesPoster", Route: "DELETE /api/v1/catalog/series/{name}/poster", Summary: "Take back that poster",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Responses: ok(Series{})},
		{ID: "listProgrammes", Route: "GET /api/v1/catalog/channels/{name}/programmes", Summary: "List a channel's EPG",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Query:     []Parameter{optional("from", at, "The start of the period. The default is now."), optional("to", at, "Its end. The default is a day after from.")},
			Responses: ok(Programmes{})},
		{ID: "addProgrammes", Route: "POST /api/v1/catalog/channels/{name}/programmes", Summary: "Add programmes to a channel's EPG",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "It responds with the EPG of their period.", Body: Programmes{}, Responses: ok(Programmes{})},
		{ID: "removeProgrammes", Route: "DELETE /api/v1/catalog/channels/{name}/programmes", Summary: "Remove programmes that the API has added",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "It responds with the EPG of that period.",
			Query:       []Parameter{required("from", at, "The start of the period."), required("to", at, "Its end.")}, Responses: ok(Programmes{})},
		{ID: "listRecordings", Route: "GET /api/v1/recordings", Summary: "List the recordings",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: AfterSync,
			Responses: ok(Recordings{})},
		{ID: "record", Route: "POST /api/v1/recordings", Summary: "Record a programme of the EPG",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: ToChannelsCatalog,
			Body:      RecordRequest{},
			Responses: []Response{{201, Recording{}, "The programme is over, and its asset was made."}, {202, Recording{}, "The recording is pending."}}},
		{ID: "cancelRecording", Route: "DELETE /api/v1/recordings/{asset}", Summary: "Cancel a recording that is pending or has failed",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Responses: ok(CancelledRecording{})},
	}
}

func storeOperations() []Operation {
	return []Operation{
		{ID: "adoptStore", Route: "POST /api/v1/store/adopt", Summary: "Adopt a foreign or restored store",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Adoption{})},
		{ID: "listConflicts", Route: "GET /api/v1/store/conflicts", Summary: "List the changes that lost to others",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Conflicts{})},
		{ID: "restoreConflict", Route: "POST /api/v1/store/conflicts/{id}/restore", Summary: "Put a change that lost in force",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Conflict{})},
		{ID: "discardConflict", Route: "DELETE /api/v1/store/conflicts/{id}", Summary: "Discard a change that lost",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Conflict{})},
	}
}

func fleetOperations() []Operation {
	return []Operation{
		{ID: "getFleet", Route: "GET /api/v1/fleet", Summary: "List the nodes of the fleet",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Fleet{})},
		{ID: "drainNode", Route: "POST /api/v1/fleet/nodes/{node}/drain", Summary: "Drain a node, so that its channels move away",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It responds with 409 and changes nothing if a channel's next node cannot read its input. A channel that fits on no other node stays.",
			Query:       []Parameter{optional("force", false, "True skips the check of the inputs.")},
			Responses:   ok(Fleet{})},
		{ID: "undrainNode", Route: "POST /api/v1/fleet/nodes/{node}/undrain", Summary: "Let a node take channels again",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Fleet{})},
		{ID: "moveChannel", Route: "POST /api/v1/fleet/channels/{channel}/move", Summary: "Move a channel to another node",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The node opens the channel's input first, for which it has 9 seconds.",
			Body:        MoveRequest{}, Responses: ok(Moves{})},
		{ID: "rebalanceFleet", Route: "POST /api/v1/fleet/rebalance", Summary: "Even out the load of the nodes",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It responds when the channels have moved. A channel stays if its next node cannot read its input.",
			Body:        RebalanceRequest{}, Responses: ok(Moves{})},
		{ID: "removeNode", Route: "DELETE /api/v1/fleet/nodes/{node}", Summary: "Forget a dead node",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Fleet{})},
	}
}

func tokenOperations() []Operation {
	return []Operation{
		{ID: "signToken", Route: "POST /api/v1/tokens", Summary: "Sign a viewer's token",
			Allow: Clients, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Description: "Your backend calls this with a key of its own. The edge logs only refusals.", Body: TokenRequest{}, Responses: ok(Token{})},
		{ID: "getKeySet", Route: "GET /.well-known/jwks.json", Summary: "Get the public key that verifies those tokens",
			Allow: Anyone, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Description: "The response is a key set by RFC 7517. It has no key for HS256.", Responses: ok(Media("application/jwk-set+json"))},
		{ID: "listLinks", Route: "GET /api/v1/links", Summary: "List the viewers' links of all edges",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Links{}),
			Query: append(newest(), optional("channel", "", "Only the links to this channel."), optional("video", "", "Only the links to this video."),
				optional("subject", "", "Only the links for this viewer."))},
		{ID: "makeLink", Route: "POST /api/v1/links", Summary: "Make a link",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The edge signs it with issue.key, and does not keep its token.", Body: LinkRequest{},
			Responses: []Response{{201, Link{}, "The link was made."}, {200, Link{}, "Viewers need no token, so these are the plain URLs."}}},
		{ID: "revokeLink", Route: "DELETE /api/v1/links/{id}", Summary: "Revoke a link",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: onAllEdges(Revocation{})},
		{ID: "listRevocations", Route: "GET /api/v1/revocations", Summary: "List the revocations",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query: append(newest()[:2:2], optional("limit", 0, "How many to list at most. The default is 1000.")), Responses: ok(Revocations{})},
		{ID: "revoke", Route: "POST /api/v1/revocations", Summary: "Revoke tokens, or lift a revocation",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Body: RevocationRequest{}, Responses: onAllEdges(Revocation{})},
	}
}

// onAllEdges are the responses to a change that an edge passes on to the others.
func onAllEdges(body any) []Response {
	return []Response{{200, body, "All edges that are alive have applied it."}, {202, body, "An edge had not applied it when the wait ended."}}
}

func viewerOperations() []Operation {
	channel := optional("channel", "", "Only this channel. The default is all.")
	return []Operation{
		{ID: "getViewers", Route: "GET /api/v1/viewers", Summary: "Count the viewers now",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Description: "The edge polls the others at most once a second, and waits 2 seconds for them.", Query: []Parameter{channel}, Responses: ok(Viewers{})},
		{ID: "getViewerHistory", Route: "GET /api/v1/viewers/history", Summary: "Count the viewers of the last hour",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query: []Parameter{channel}, Responses: ok(ViewerHistory{})},
		{ID: "listViewerDays", Route: "GET /api/v1/viewers/days", Summary: "List the daily totals",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Description: "Days are in UTC. The default is the last 31.",
			Query:       []Parameter{channel, optional("from", "", "The first day, such as 2026-12-01."), optional("to", "", "The last day.")}, Responses: ok(ViewerDays{})},
		{ID: "listSessions", Route: "GET /api/v1/sessions", Summary: "List viewers' sessions",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query:     []Parameter{optional("subject", "", "Only those of this sub."), optional("session", "", "Only those with this ID."), channel},
			Responses: ok(Sessions{})},
	}
}

func purgeOperations() []Operation {
	return []Operation{
		{ID: "purge", Route: "POST /api/v1/purge", Summary: "Purge objects on all edges",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Body: PurgeRequest{}, Responses: onAllEdges(Purge{})},
		{ID: "listPurges", Route: "GET /api/v1/purge", Summary: "List the latest purges",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Purges{})},
		{ID: "getPurge", Route: "GET /api/v1/purge/{id}", Summary: "Get a purge",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Purge{})},
	}
}

func clusterOperations() []Operation {
	onOrigins := []Response{{200, OriginReports{}, "All origins have done it."}, {207, OriginReports{}, "Some origins have failed."}}
	return []Operation{
		{ID: "getCluster", Route: "GET /api/v1/cluster", Summary: "List the edges",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Description: "The edge polls the others at most once a second, and waits 1 second for them.", Responses: ok(Cluster{})},
		{ID: "getOwner", Route: "GET /api/v1/cluster/owner", Summary: "Find the edges that fetch a URL",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Description: "For a file that is fetched in slices, it describes the first slice.",
			Query:       []Parameter{required("url", "", "A path or a whole URL, as viewers request it.")}, Responses: ok(Ownership{})},
		{ID: "listClusterKeys", Route: "GET /api/v1/cluster/keys", Summary: "List which edges have which of the cluster's keys",
			Allow: Local, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Keys{})},
		{ID: "drainEdge", Route: "POST /api/v1/cluster/drain", Summary: "Drain this edge",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Drained{})},
		{ID: "undrainEdge", Route: "POST /api/v1/cluster/undrain", Summary: "Let this edge take traffic again",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Drained{})},
		{ID: "drainMember", Route: "POST /api/v1/cluster/members/{member}/drain", Summary: "Drain any edge",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Drained{})},
		{ID: "undrainMember", Route: "POST /api/v1/cluster/members/{member}/undrain", Summary: "Let any edge take traffic again",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Responses: ok(Drained{})},
		{ID: "listOrigins", Route: "GET /api/v1/origins", Summary: "List the origins of admin.origins with their channels",
			Allow: Local, Redact: URLPaths, Audit: Silent, Forward: Nowhere,
			Description: "The list is at most 1 second old. Each origin has 4 seconds and 64 MiB to respond.", Responses: ok(OriginReports{})},
		// Each origin lists these two among its changes.
		{ID: "endChannelOnOrigins", Route: "POST /api/v1/origins/channels/{channel}/end", Summary: "End a channel on all origins",
			Allow: Operators, Redact: Nothing, Audit: Logged, Forward: Nowhere,
			Responses: onOrigins},
		{ID: "resumeChannelOnOrigins", Route: "POST /api/v1/origins/channels/{channel}/resume", Summary: "Resume a channel on all origins",
			Allow: Operators, Redact: Nothing, Audit: Logged, Forward: Nowhere,
			Responses: onOrigins},
	}
}

// Reasons returns the values of [Error.Reason].
func Reasons() []Reason {
	return []Reason{
		{"bad_request", "400", "The request cannot be understood, or a field has a bad value."},
		{"bad_name", "400", "A name must match `[a-z0-9][a-z0-9_-]{0,63}`."},
		{"bad_publisher", "400", "A publisher's name, channels or limits are not valid."},
		{"bad_csv", "400", "The file has lines that cannot be imported. Nothing was changed."},
		{"bad_date_range", "400", "The date range is not valid."},
		{"bad_time", "400", "The period is not valid."},
		{"bad_record", "400", "The change is too large, or cannot be stored."},
		{"bad_host", "400", "The URL has no valid host."},
		{"bad_path", "400", "The URL's path is not valid."},
		{"bad_directive", "400", "The URL has an `_HLS_` directive that is not valid."},
		{"too_many", "400, 409", "There would be more than 64,000 daily totals, 100,000 revocations, 10,000 packages or ingest.max_channels channels."},
		{"no_such_path", "400, 404", "This node has no such operation."},
		{"admin_token", "401, 403", "The admin token is wrong, missing or not configured."},
		{"client_key", "401", "The secret is not one of issue.clients_file."},
		{"login_code", "401", "The code of a login link is wrong, was used already, or has expired."},
		{"beyond_grant", "403", "The client may not grant this path or this ttl."},
		{"token_*", "403", "The token cannot be renewed. The reason is that with which a viewer would be refused, such as `token_expired`."},
		{"no_operator", "403", "An edge has passed on a request for personal data or the config from a client that showed it no token."},
		{"read_only", "403", "The admin token is read-only."},
		{"no_such_channel", "404", "No channel has that name."},
		{"no_such_encoder", "404", "No encoder of that name pushes the channel."},
		{"no_such_asset", "404", "No VOD title or asset has that name."},
		{"no_such_film", "404", "The catalogue has no VOD title or asset of that name."},
		{"no_such_series", "404", "No video is an episode of that series."},
		{"no_such_subtitles", "404", "The video has no subtitles with that ID."},
		{"no_such_job", "404", "There is no job for that name."},
		{"no_such_programme", "404", "The EPG has no such programme."},
		{"no_such_recording", "404", "There is no recording of that name."},
		{"no_such_conflict", "404", "There is no conflict with that ID."},
		{"no_such_purge", "404", "This edge knows no purge with that ID."},
		{"no_such_member", "404", "The cluster has no edge of that name that can be reached."},
		{"no_such_node", "404", "The fleet has no node of that name."},
		{"no_such_publisher", "404", "No publisher has that name."},
		{"no_such_subscriber", "404", "No subscriber has that name."},
		{"no_such_package", "404", "No package has that name."},
		{"no_input", "404", "weir does not encode this channel."},
		{"not_issuing", "404, 409", "This edge signs no tokens. Set issue."},
		{"no_such_link", "404", "No edge has a link with that ID. It may have expired."},
		{"no_such_schedule", "404", "No scheduled channel has that name."},
		{"method", "405", "The path does not take this method. Allow lists those that it takes."},
		{"changed", "409", "It has another version now. Get it again, and repeat your change."},
		{"configured", "409", "The config file defines this. Change it there."},
		{"scheduled", "409", "The channel is a scheduled one. Change its schedule instead."},
		{"encoder_unhealthy", "409", "That encoder is not healthy, so it cannot go on air."},
		{"channel_ended", "409", "The channel was ended. Resume it first."},
		{"date_range_altered", "409", "The attributes of a date range never change."},
		{"date_range_spent", "409", "The ID of a date range is never used again."},
		{"date_range_over", "409", "The date range ends before the playlists' window."},
		{"too_many_date_ranges", "409", "The playlists have 256 date ranges, or 64 KiB of them. End some."},
		{"asset_exists", "409", "An asset has that name."},
		{"nothing_kept", "409", "The segments of that period have expired."},
		{"film_exists", "409", "A VOD title has that name. Set replace to replace it."},
		{"too_many_films", "409", "The origin has as many VOD titles as it can have."},
		{"job_exists", "409", "Another job has that name. Set replace to replace it."},
		{"job_overtaken", "409", "The title was changed or removed during the job. Set replace to continue."},
		{"job_state", "409", "The job's state does not allow this."},
		{"upload_busy", "409", "Another upload to this job is under way."},
		{"upload_offset", "409", "The offset is not what the job has received. Get the job, and resume from there."},
		{"ambiguous", "409", "Several programmes have that title. Choose one by at or next."},
		{"no_dvr", "409", "The channel keeps nothing to record from. Set its dvr."},
		{"too_long", "409", "The programme is longer than what the channel keeps."},
		{"too_late", "409", "The programme's segments have expired."},
		{"recorded", "409", "The recording is done. Remove its asset instead."},
		{"busy", "409, 503", "The recording is being cut, or the node has too much to do. Try again."},
		{"exists", "409", "That name is taken."},
		{"in_file", "409", "The key is in ingest.keys_file. Change it there."},
		{"open_ingest", "409", "Publishers need no key. Set ingest.require_key."},
		{"no_store", "409", "The origin has nowhere to keep this. Set store.dir."},
		{"no_tokens", "409", "Viewers need no token. Set tokens.keys."},
		{"no_subscribers", "409", "Subscribers are off. Set subscribers.secret_file."},
		{"in_use", "409", "Subscribers have the package, or it is built in."},
		{"no_origins", "409", "The edge knows no origin's admin listener. Set admin.origins."},
		{"not_replaced", "409", "The secret is not on this node, or viewers could be refused if it changed now."},
		{"not_adopted", "409", "The store is foreign or restored. /-/ready says what to do."},
		{"cannot_move", "409", "A channel would go off the air, because the node that should take it cannot."},
		{"node_alive", "409", "The node is alive. Stop it first."},
		{"stopping", "409", "The edge is stopping."},
		{"channel_removed", "410", "The channel was removed. Its name is free at its gone_at."},
		{"lease_ended", "410", "Only weir encode receives this: another machine has taken over its piece of a job."},
		{"too_large", "413", "The body is too large."},
		{"bad_file", "422", "The subtitles or the poster cannot be read."},
		{"bad_folder", "422", "The folder is not valid HLS."},
		{"rate", "429", "The client has exceeded its rate. Wait for Retry-After."},
		{"queue_full", "429", "vod.queue jobs are under way. Wait for Retry-After."},
		{"internal", "500", "The node has failed in another way."},
		{"member", "502", "The other edge has failed, or runs an older version of weir."},
		{"origins", "502", "Every origin has failed."},
		{"starting", "503", "The node has not read its state yet."},
		{"closing", "503", "The node is stopping."},
		{"database", "503", "The fleet's database cannot be reached."},
		{"no_origin", "503", "The node that has the channel cannot be reached."},
		{"peer", "503", "The other origin of the pair cannot be reached."},
		{"storage", "503", "The store of VOD titles cannot be reached. /-/ready says why."},
		{"content_key", "503", "A title has no key. /-/ready says why."},
		{"disk", "503", "The disk has failed, or is behind."},
		{"copying", "503", "The asset is still being copied from the archive."},
		{"disk_full", "507", "The disk is full. See store.keep_free."},
		{"no_space", "507", "The store has no space left."},
		{"catalog_full", "507", "The catalogue has as many entries from the API as it can hold. Put programmes into catalog.guide."},
	}
}
