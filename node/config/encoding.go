package config

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"weir/encoder/ladder"
	"weir/internal/base/localtime"
	"weir/internal/format/language"
)

// Encoding is what weir has FFmpeg make of a channel.
type Encoding struct {
	Input       []string      `yaml:"input" kind:"input" words:"true" live:"true"`
	Ladder      []string      `yaml:"ladder" kind:"ladder" words:"true" live:"true"`
	Codec       string        `yaml:"codec" enum:"h264,hevc,av1" live:"true"`
	Preset      string        `yaml:"preset" enum:"ultrafast,superfast,veryfast,faster,fast,medium,slow" live:"true"`
	Tune        string        `yaml:"tune" enum:"none,zerolatency,film,animation,grain" live:"true"`
	FieldRate   bool          `yaml:"field_rate" live:"true"`
	Watermark   bool          `yaml:"watermark" live:"true"`
	Audio       []AudioTrack  `yaml:"audio" live:"true"`
	ForBrowsers bool          `yaml:"encode_for_browsers" live:"true"`
	Stall       time.Duration `yaml:"stall" min:"0s" max:"10m" live:"true"`
	Black       string        `yaml:"black" kind:"fault" live:"true"`
	Frozen      string        `yaml:"frozen" kind:"fault" live:"true"`
	Silent      string        `yaml:"silent" kind:"fault" live:"true"`
	ReturnAfter time.Duration `yaml:"return_after" min:"1s" max:"24h" live:"true"`
	Standby     bool          `yaml:"standby" live:"true"`
	TSSubtitles bool          `yaml:"ts_subtitles" live:"true"`
	SCTE35      bool          `yaml:"scte35" live:"true"`
	OnDemand    bool          `yaml:"on_demand" live:"true"`
	Linger      time.Duration `yaml:"linger" min:"1s" max:"24h" live:"true"`
	Start       string        `yaml:"start" kind:"date" live:"true"`
	End         string        `yaml:"end" kind:"date" live:"true"`
	OnAir       bool          `yaml:"on_air" live:"true"`

	// In a fleet.
	Needs []string `yaml:"needs" kind:"name" words:"true" live:"true"`
	Cost  int      `yaml:"cost" min:"0" max:"100000" live:"true"`
	Pair  bool     `yaml:"pair" live:"true"`
}

// An AudioTrack is one that a channel publishes, as in [ladder.Selection].
type AudioTrack struct {
	Track    int    `yaml:"track" min:"1" max:"24" required:"true"`
	Side     string `yaml:"side" enum:"left,right" optional:"true"`
	Language string `yaml:"language" kind:"language" optional:"true"`
	Role     string `yaml:"role" enum:"main,description,dialogue,commentary" optional:"true"`
	Name     string `yaml:"name" kind:"text" optional:"true"`
}

// Bounds of a channel's audio. With a Dolby group each track is two renditions, and an origin takes 64 for a channel.
const (
	maxAudioTracks = 16
	maxTrackName   = 60
)

// Encoder is how weir runs FFmpeg.
type Encoder struct {
	FFmpeg       string       `yaml:"ffmpeg" kind:"text"`
	Confine      bool         `yaml:"confine"`
	Hardware     string       `yaml:"hardware" enum:"auto,off,vaapi,nvenc,qsv"`
	CPU          int          `yaml:"cpu" min:"0" max:"100000"`
	Memory       Size         `yaml:"memory" min:"0B" max:"16TiB"`
	Capacity     int          `yaml:"capacity" min:"0" max:"1000000" live:"true"`
	ChannelsFile string       `yaml:"channels_file" kind:"file"`
	Name         string       `yaml:"name" kind:"encoder"`
	SourceHosts  []SourceHost `yaml:"source_hosts" live:"true"`
	Origins      []string     `yaml:"origins" kind:"url"`
	KeyFile      string       `yaml:"key_file" kind:"file"`
	TrustNetwork bool         `yaml:"trust_network"`

	Key string `yaml:"-" file:"key_file"` // the secret in KeyFile
}

// The words of Black, Frozen and Silent besides a duration.
const (
	FaultAuto = "auto"
	FaultOff  = "off"
)

func defaultEncoding() Encoding {
	return Encoding{Ladder: []string{ladder.Copy}, Codec: "h264", Preset: "veryfast", Tune: "none", Black: FaultAuto, Frozen: FaultAuto, Silent: FaultAuto,
		ForBrowsers: true, ReturnAfter: 30 * time.Second, Standby: true, TSSubtitles: true, SCTE35: true, Linger: 30 * time.Second, OnAir: true}
}

// parseRung reads one word of a ladder: whether they fit together is checked with the channel.
func parseRung(s string) (string, error) {
	if strings.EqualFold(s, ladder.Source) {
		return s, nil
	}
	_, err := ladder.Parse([]string{s})
	return ladder.Stored(s), err
}

// CheckChannelName returns an error that says what a channel may be called, if that is no name for one.
func CheckChannelName(name string) error {
	if channelName.MatchString(name) {
		return nil
	}
	return errorf("%.80q is not a channel name: allowed are 1 to 64 of a-z, 0-9, _ and -, beginning with a letter or digit", name)
}

func checkFault(s string) error {
	if s == FaultAuto || s == FaultOff {
		return nil
	}
	if d, err := parseDuration(s); err != nil || d < time.Second || d > time.Hour {
		return errorf("%q is not allowed: allowed are auto, off and a duration from 1s to 1h", s)
	}
	return nil
}

// Fault returns how long a source may be black, frozen or silent; 0: no limit. auto is the value of the word auto.
func Fault(s string, auto time.Duration) time.Duration {
	switch s {
	case FaultAuto, "":
		return auto
	case FaultOff:
		return 0
	}
	d, err := parseDuration(s)
	if err != nil {
		panic("BUG: config: a duration was not checked: " + s)
	}
	return d
}

// dateForms are how people write a date, the one to recommend first.
var dateForms = []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02 15:04", "2006-01-02T15:04Z07:00", "2006-01-02 15:04 Z07:00"}

// Date reads a date of an event, in the time of this machine where it names no other. Zero: there is none.
func Date(s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	for _, form := range dateForms {
		if t, err := localtime.Parse(form, strings.ToUpper(strings.TrimSpace(s)), time.Local); err == nil {
			return t, nil
		}
	}
	return time.Time{}, errorf("%q is not a date: write it as 2026-12-31T20:00:00Z, or 2026-12-31 20:00 in the time of this machine", s)
}

func checkDate(s string) error {
	_, err := Date(s)
	return err
}

// encoding checks what a channel has FFmpeg do. own reports whether the channel sets one of these keys itself.
func (s *source) encoding(key string, ch *Channel, own func(...string) bool) {
	if l, err := ladder.Parse(ch.Ladder); err != nil && own("ladder") {
		s.badf(key+".ladder", "%v", err)
	} else if err == nil && l.Copies() && ch.Codec != "h264" && own("codec") {
		s.warnf(key+".codec", "does nothing: ladder: copy encodes no video")
	}
	s.inputs(key, ch, own)
	if own("outputs") {
		s.outputs(key, ch)
	}
	start, _ := Date(ch.Start)
	end, _ := Date(ch.End)
	if !start.IsZero() && !end.IsZero() && !end.After(start) {
		s.badf(key+".end", "%s is not after start %s", ch.End, ch.Start)
	}
	if own("audio") {
		s.audio(key+".audio", ch.Audio)
	}
	s.tuning(key, ch, own)
	if ch.Watermark && key != "channels.defaults" && s.given(join(key, "watermark")) {
		s.watermark(key+".watermark", ch)
	}
	s.protection(key, ch, own)
}

// watermark checks that a channel which sets that key has video that weir encodes.
func (s *source) watermark(key string, ch *Channel) {
	if l, err := ladder.Parse(ch.Ladder); err == nil && l.AudioOnly() {
		s.badf(key, "ladder: audio publishes no video, and audio gets no watermark: choose another ladder, or delete this key")
	} else if len(ch.Schedule) > 0 {
		s.badf(key, "a schedule airs stored videos without encoding them: delete this key, and mark another channel that has this one's URL as its input")
	}
}

// audio checks that the tracks of a channel fit into a playlist, and that viewers can tell them apart.
func (s *source) audio(key string, list []AudioTrack) {
	if len(list) > maxAudioTracks {
		s.badf(key, "allowed are up to %d tracks", maxAudioTracks)
		return
	}
	for i, t := range list {
		isNamesake := func(other AudioTrack) bool { return other.Name == t.Name }
		switch key := item(key, i); {
		case t.Track == 0:
			s.badf(key, "needs track, the number of one of the input's audio tracks, as in {track: 1, language: en}")
		case utf8.RuneCountInString(t.Name) > maxTrackName || strings.Contains(t.Name, `"`):
			s.badf(key+".name", "allowed are up to %d characters, and no double quotes", maxTrackName)
		case t.Name != "" && slices.ContainsFunc(list[:i], isNamesake):
			s.badf(key+".name", "%q is the name of another track", t.Name)
		}
	}
}

// trackLanguage returns the code of ISO 639-2 for one that has two or three letters.
func trackLanguage(text string) (string, error) {
	code := language.Code(strings.TrimSpace(text))
	if code == "" {
		return "", errorf("%.40q is not the code of a language: write two or three letters, as in en or eng", text)
	}
	return code, nil
}

// tuning warns of a preset or tune that the channel's codec ignores.
func (s *source) tuning(key string, ch *Channel, own func(...string) bool) {
	usual := defaultEncoding()
	if ch.Codec == "av1" && ch.Preset != usual.Preset && own("codec", "preset") {
		s.warnf(key+".preset", "%s does nothing with codec: av1, whose encoder has a fixed preset", ch.Preset)
	}
	// zerolatency also shortens decoding and chunks, with every codec.
	ignored := ch.Codec == "av1" && ch.Tune != usual.Tune && ch.Tune != ladder.ZeroLatency || ch.Codec == "hevc" && ch.Tune == "film"
	if ignored && own("codec", "tune") {
		s.warnf(key+".tune", "%s does nothing with codec: %s, whose encoder has no such tune", ch.Tune, ch.Codec)
	}
}

// checkChannelsWithoutInput warns of keys that need an input. A publisher by RTMP or SRT is one, but there is no other
// to fail over to.
func (c *Origin) checkChannelsWithoutInput(s *source) {
	unused := []string{"standby", "on_demand", "linger"}
	if !c.Ingest.takesStreams() {
		unused = append(unused, "on_air", "stall")
	}
	for _, channel := range c.Channels.unchecked(s) {
		for _, name := range unused {
			if key := "channels." + channel + "." + name; len(c.Channels.Named[channel].Input) == 0 && s.given(key) {
				s.warnf(key, "does nothing: the channel has no input that weir reads")
			}
		}
	}
	for _, channel := range c.Channels.unchecked(s) {
		key, ch := "channels."+channel+".watermark", c.Channels.Named[channel]
		if ch.Watermark && s.given(key) && len(ch.Input)+len(ch.Schedule) == 0 && !c.Ingest.takesStreams() {
			s.badf(key, "weir does not encode what is pushed as HLS: give the channel an input, or have its encoder publish by RTMP or SRT. If weir encode pushes it, set this key there")
		}
	}
	for _, channel := range c.Channels.unchecked(s) {
		if key, ch := "channels."+channel+".return_after", c.Channels.Named[channel]; len(ch.Input)+len(ch.Encoders) == 0 && s.given(key) {
			s.warnf(key, "does nothing: the channel has no input that weir reads, and prefers none of its encoders (channels.%s.encoders)", channel)
		}
	}
}

// checkEncoder checks what concerns all channels that weir encodes.
func (c *Origin) checkEncoder(s *source) {
	c.checkChannelsWithoutInput(s)
	c.checkStreamPublishers(s)
	c.checkDemand(s)
	c.checkSandbox(s)
	if _, err := exec.LookPath(c.Encoder.FFmpeg); err != nil && c.Encodes() {
		s.warnf("encoder.ffmpeg", "there is no program %s: channels with inputs have no video until it is installed, as with apt-get install ffmpeg", c.Encoder.FFmpeg)
	}
	if s.encoder && !c.InFleet() && c.Encrypts() {
		s.warnf("channels", "encryption does nothing in an encoder: set it on the origins that it pushes to")
	}
	if c.Encoder.Key != "" && len(c.Encoder.Origins) == 0 {
		s.warnf("encoder.key_file", "does nothing: it is for encoder.origins, to which weir encode pushes")
	}
}

// Encodes reports whether any channel needs FFmpeg.
func (c *Origin) Encodes() bool {
	if c.Ingest.takesStreams() || len(c.Channels.Defaults.Input) > 0 {
		return true
	}
	for name := range maps.Keys(c.Channels.Named) {
		if len(c.Channels.Named[name].Input) > 0 {
			return true
		}
	}
	return c.Encoder.ChannelsFile != ""
}
