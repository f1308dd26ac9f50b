package config

import (
	"reflect"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

// A setting is a key that belongs to the service, and can be set for all nodes. Its type, its default and its checks are
// those of its field.
type setting struct {
	key         string
	on          api.Parts // whose key it is; 0: it is a short key of weir serve
	title, help string
	caution     string // what an operator should confirm
}

type settingGroup struct {
	title    string
	settings []setting
}

// The keys of settings that have rules of their own.
const (
	DomainKey    = "domain"
	ProvidersKey = "encoder.source_hosts"
	OpenToAllKey = "public"
	CDNsKey      = "cdn.providers"
	AlertsKey    = "alerts.to"
	HeartbeatKey = "alerts.heartbeat"
	guideKey     = "catalog.guide"
	shiftsKey    = "catalog.guide_shifts"
	encodingsKey = "catalog.guide_encodings"
	storeMaxKey  = "store.max"
	defaultsKey  = "channels.defaults"
)

// settingGroups returns all settings, in the order in which operators see them. None may name a local file or program, or
// concern the admin listener. One that has a secret needs a row in the table of package secret.
func settingGroups() []settingGroup {
	const (
		edge, origin, encoding = api.OnEdge, api.OnOrigin, api.OnOrigin | api.OnEncoder

		restarts = "Channels without a value of their own restart, and their viewers may stall for a moment."
		deletes  = "A lower value deletes the oldest catch-up for good."
		encrypts = "Apps that play MPEG-TS or files cannot play encrypted titles, and viewers have to reload."
		rekeys   = "Encrypted titles get other keys, and their viewers have to reload."
	)
	return []settingGroup{
		{"Address and access", []setting{
			{DomainKey, 0, "Domain", "Viewers get HTTPS at this name, with a free certificate. It must lead to ports 80 and 443 of this service.",
				"You agree to the terms of the certificate authority, by default Let's Encrypt. Links with a former domain stop working."},
			{"public_url", edge | origin, "Public address", "Links begin with this. Set it behind a proxy or a CDN.", ""},
			{OpenToAllKey, 0, "Open to all", "Anybody may watch, without a link or a subscription.", "While this is on, paid channels and videos are free too."},
			{"tokens.streams", edge, "Too many streams", "With one stream too many, either a viewer's oldest stream ends, or their newest is refused.", ""},
			{"tokens.streams_per", edge, "Count streams by", "A link has one stream for each address that uses it, or for each channel that it plays.", ""},
		}},
		{"Alerts", []setting{
			{AlertsKey, edge | origin, "Send problems to", "The webhook URLs of Slack, Discord, Telegram, ntfy or your own program, or a mail server as in " + mailExample + ".", ""},
			{HeartbeatKey, edge | origin, "Heartbeat", "weir requests this URL every minute, so that a monitor elsewhere notices when all your machines are gone.", ""},
		}},
		{"Edges", []setting{
			{"steering.redirect", edge, "Redirect viewers", "An edge that is filling up hands starting players to one with more room.", ""},
			{"steering.balanced", edge, "Behind a balancer", "A balancer or a proxy brings viewers to all edges, so the check of capacity counts them.", ""},
			{"steering.host_pattern", edge, "Edges' names", "Where viewers reach each edge, such as edge-{name}.example.com. Without it they go to its IP address.", ""},
			{"steering.zones", edge, "Zones", "The countries and networks that each zone serves.", ""},
		}},
		{"CDNs", []setting{
			{CDNsKey, edge, "CDNs", "They send segments in the edges' place, always or only when the edges are nearly full. The first that fits a viewer gets them.", ""},
			{"cdn.currency", edge, "Currency", "The currency of the CDNs' prices, such as USD or EUR.", ""},
		}},
		{"Brand", []setting{
			{"brand.name", edge, "Service name", "Viewers see it in the app, and on their home screen.", ""},
			{"brand.logo", edge, "Logo", "The app shows it on a dark background, and has it as its icon.", ""},
			{"brand.colour", edge, "Colour", "The colour of the app's buttons and highlights, such as #2f81f7.", ""},
			{"brand.contact", edge, "Contact", "How viewers reach you, such as an email address, a URL or a phone number.", ""},
			{"brand.sign_up_url", edge, "Sign-up URL", "Where visitors buy a subscription. The app puts the title that they have opened in the place of {title}.", ""},
			{"brand.renew_url", edge, "Renewal URL", "Where subscribers renew, or buy a package. The app fills in {subscriber} and {title}.", ""},
		}},
		{"Player", []setting{
			{"player.serve", edge, "Web player", "Viewers can watch in a browser, at /play/.", ""},
			{"player.latency", edge, "Latency", "Choose lowest for a short delay, or steady for weak connections. With auto the player decides.", ""},
			{"player.hosts", edge, "Host names", "Only these names have the player. Without any, all do.", ""},
			{"player.frame_origins", edge, "Embedding sites", "The sites that may embed the player.", ""},
			{"player.licence_origins", edge, "Licence sites", "The sites of a DRM vendor that the player may contact.", ""},
		}},
		{"Quality under load", []setting{
			{"quality.auto", edge, "Lower automatically", "When bandwidth runs out, edges lower the highest quality before they refuse viewers.", ""},
			{"quality.min_height", edge, "Not below", "They do not lower it below this height, such as 480p.", ""},
			{"quality.max_height", edge, "Cap for all", "No channel or video is offered above this height, such as 720p.", ""},
			{"quality.caps", edge, "Capped channels", "The same for single channels, such as news:720p.", ""},
		}},
		{"Profiles", []setting{
			{"profiles.serve", edge, "Subscribers' profiles", "Subscribers have profiles, which follow them from one device to the next.", ""},
			{"profiles.history", edge, "Playback history", "The app remembers what viewers have watched, and where they stopped.", ""},
			{"profiles.self_service", edge, "Self-service", "Subscribers can change their password, and log their other devices out.", ""},
			{"activity.keep", origin, "Playbacks and refusals", "A subscriber's view shows what they played and were refused in the last two weeks, and the list has their last playback.", "Turning it off erases those of all subscribers for good."},
		}},
		{"IPTV apps", []setting{
			{"xtream.serve", edge, "Xtream Codes API", "Subscribers can log in to apps with their name and password.", ""},
			{"xtream.time_zone", edge, "Apps' time zone", "Apps request catch-up in this zone, such as Europe/Berlin.", ""},
		}},
		{"EPG", []setting{
			{guideKey, origin, "EPG sources", "The URLs of XMLTV guides.", ""},
			{"catalog.guide_every", origin, "Refresh every", "How often the sources are read.", ""},
			{"catalog.guide_limit", origin, "Largest source", "A source may have this size, unpacked.", ""},
			{shiftsKey, origin, "Time shifts", "Makes all programmes of a source later, or with -1h earlier. The source is a partner list's name, a host, or as the EPG's tab Sources shows it.", ""},
			{encodingsKey, origin, "Text encodings", "The encoding of a source's lines that are not UTF-8, such as windows-1251. Without one, weir guesses it. The source is named as for a time shift.", ""},
			{"catalog.languages", origin, "Languages", "Which language to prefer where a source has several, such as de.", ""},
			{"catalog.time_zone", origin, "EPG's time zone", "It applies to times that name no zone.", ""},
		}},
		{"Providers", []setting{
			{ProvidersKey, encoding, "Connection limits", "How many connections each provider allows at once.", ""},
		}},
		{"Fleet", []setting{
			{"fleet.allow_lone_pair", origin, "Do without the pair", "It is no problem that the pair has only one origin left.", "Its channels have no second origin that stands by."},
		}},
		{"Channels", []setting{
			{"channels.defaults.dvr", encoding, "Catch-up", "How far back viewers can go, such as 2h or 7d.", deletes + " " + restarts},
			{storeMaxKey, origin, "Disk for catch-up", "How much the DVR and recordings may take on each origin. 0B is the whole disk.", deletes},
			{"channels.defaults.dvr_max", origin, "Disk for one channel", "How much of that one channel may take. 0B is no limit.", deletes + " " + restarts},
			{"channels.defaults.archive", origin, "Archive", "How long a bucket keeps each channel.", deletes + " " + restarts},
			{"channels.defaults.ladder", encoding, "Channels' qualities", "Heights such as 1080p and 720p, or copy to leave the video as it is.", restarts},
			{"channels.defaults.codec", encoding, "Channels' codec", "All devices play h264.", restarts},
			{"channels.defaults.preset", encoding, "Channels' preset", "A slower one looks better, and needs more processors.", restarts},
			{"channels.defaults.on_demand", encoding, "On demand", "A channel without catch-up reads its input only while it has viewers.", ""},
			{"channels.defaults.linger", encoding, "Stay open for", "How long such a channel runs after its last viewer.", ""},
			{"channels.defaults.low_latency", encoding, "Low latency", "Segments are published in parts, while they arrive.", restarts},
			{"channels.defaults.target_duration", encoding, "Channels' segments", "How long a segment may be. 0s follows the encoder.", restarts},
			{"channels.defaults.window", encoding, "Live window", "How much a live playlist lists.", restarts},
			{"channels.defaults.retention", encoding, "Retention", "How long slow players can still get a live segment. It is at least the live window.", restarts},
			{"channels.defaults.ad_markers", origin, "Ad markers", "Playlists mark breaks by EXT-X-DATERANGE, by the encoder's original tags, or by both.", restarts},
		}},
		{"Videos", []setting{
			{"vod.ladder", origin, "Videos' qualities", "The heights that new videos get, such as 1080p and 720p.", ""},
			{"vod.codec", origin, "Videos' codec", "All devices play h264.", ""},
			{"vod.preset", origin, "Videos' preset", "A slower one looks better, and takes longer.", ""},
			{"vod.segment", origin, "Videos' segments", "How long a segment is.", ""},
			{"vod.loudness", origin, "Loudness", "The level of new videos in LUFS, such as -23. 0 leaves it as it is.", ""},
			{"vod.surround", origin, "Surround audio", "The codec of surround audio in new videos: ac3, eac3, or source to follow the file.", ""},
			{"vod.max_size", origin, "Largest upload", "Larger files are refused.", ""},
		}},
		{"Encryption", []setting{
			{"channels.defaults.encryption", origin, "Encrypt channels", "For channels without a scheme of their own. DRM uses cbcs, or cenc on old devices, and simple players know aes-128.", encrypts},
			{"vod.encryption", origin, "Encrypt videos", "The same for videos.", encrypts},
			{"drm.keys", origin, "Keys of a title", "Whether audio, video and qualities have separate keys.", rekeys},
			{"drm.key_server.widevine_url", origin, "Widevine licences", "Where players get them. It needs a key server in the config file.", ""},
			{"drm.key_server.playready_url", origin, "PlayReady licences", "Where players get them. It needs a key server in the config file.", ""},
			{"drm.key_server.fairplay_url", origin, "FairPlay licences", "Where players get them. It needs a key server in the config file.", ""},
			{"drm.key_server.fairplay_certificate_url", origin, "FairPlay certificate", "Where players get it. It needs a key server in the config file.", ""},
		}},
	}
}

func allSettings() (all []setting) {
	for _, g := range settingGroups() {
		all = append(all, g.settings...)
	}
	return all
}

// SecretSettings returns the keys of those settings of some parts that have a secret.
func SecretSettings(of api.Parts) (keys []string) {
	for _, x := range allSettings() {
		if x.on&of != 0 && secret.IsBelow(x.key) {
			keys = append(keys, x.key)
		}
	}
	return keys
}

func settingOf(key string) (setting, bool) {
	all := allSettings()
	i := slices.IndexFunc(all, func(x setting) bool { return x.key == key })
	if i < 0 {
		return setting{}, false
	}
	return all[i], true
}

// IsSetting reports whether a key of weir.yaml is a setting of the service.
func IsSetting(key string) bool {
	x, ok := settingOf(withoutPart(key))
	return ok && x.keyIn(KindServe) == key
}

// SettingKey returns the key of the setting that an operator means, who may have written it as in weir.yaml.
func SettingKey(typed string) (string, error) {
	key := withoutPart(strings.ToLower(trimPasted(typed)))
	var keys []string
	for _, x := range allSettings() {
		keys = append(keys, x.key)
	}
	if slices.Contains(keys, key) {
		return key, nil
	}
	isKey := func(k string) bool { return withoutPart(k) == key || strings.HasPrefix(withoutPart(k), key+"[") }
	if slices.ContainsFunc(Keys(reflect.TypeFor[Serve]()), isKey) {
		return key, errorf("is no setting of the service: set it in the config file of each node")
	}
	near := nearest(key, keys)
	if i := slices.IndexFunc(keys, func(k string) bool { return strings.HasSuffix(k, "."+key) }); i >= 0 {
		near = keys[i]
	}
	if near != "" {
		return key, errorf("there is no such setting: did you mean %s?", near)
	}
	return key, errorf("there is no such setting: weir settings lists them")
}

func withoutPart(key string) string {
	return strings.TrimPrefix(strings.TrimPrefix(key, "origin."), "edge.")
}

// keyIn returns the setting's key in a kind of file; "": that has none.
func (x setting) keyIn(kind string) string {
	parts := map[string]api.Parts{KindOrigin: api.OnOrigin, KindEdge: api.OnEdge, kindEncoder: api.OnEncoder}
	switch {
	case kind != KindServe && x.on&parts[kind] == 0:
		return ""
	case kind != KindServe || x.on == 0:
		return x.key
	case x.on&api.OnEdge != 0:
		return join(KindEdge, x.key)
	}
	return join(KindOrigin, x.key)
}

// describe returns what the setting's field says of it.
func (x setting) describe() Key {
	_, f := fieldAt(new(Serve), x.keyIn(KindServe))
	return describeField(f)
}

// fieldAt returns the field with a dotted key in the struct that c points to.
func fieldAt(c any, key string) (v reflect.Value, f reflect.StructField) {
	v = reflect.ValueOf(c).Elem()
	for name := range strings.SplitSeq(key, ".") {
		var ok bool
		f, ok = fieldOf(v.Type(), name)
		if !ok {
			panic("BUG: config: no key " + key)
		}
		v = v.FieldByIndex(f.Index)
	}
	return v, f
}
