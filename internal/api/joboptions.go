package api

import "cmp"

// NoSubtitles is the value of burn_subtitles that draws none.
const NoSubtitles = "none"

// JobOptions say how a file is encoded. Each is a field of a [JobRequest], a parameter of an upload in one request and a
// flag of weir vod add. One that is nil or empty has its value from [JobDefaults].
type JobOptions struct {
	// The language or number of the bitmap subtitles to draw into the video. With none or an empty text, weir draws none. The default is vod.burn_subtitles.
	BurnSubtitles *string `json:"burn_subtitles,omitempty" placeholder:"LANG|N" help:"Draw bitmap subtitles into the video: those of a language, the file's Nth, or none."`
	// True makes damage that FFmpeg conceals a note, and false an error. The default is vod.accept_damage.
	AcceptDamage *bool `json:"accept_damage,omitempty" negatable:"" help:"Take a file with damage that FFmpeg can conceal, as recordings of broadcasts have."`
	// True makes a frame of each field of interlaced video, and false of each two. The default is vod.field_rate.
	FieldRate *bool `json:"field_rate,omitempty" negatable:"" help:"Make a frame of each field of interlaced video, which keeps sport and shows smooth."`
	// The loudness to which each audio track is levelled by EBU R 128, from -40 to -10 LUFS. 0 leaves audio as it is. The default is vod.loudness.
	Loudness *int `json:"loudness,omitempty" placeholder:"LUFS" help:"Level each audio track to this loudness by EBU R 128, such as --loudness=-23. 0 leaves it as it is."`
	// The codec of a second audio group: ac3, eac3, or source for one only if the file has Dolby or more than two channels. The default is vod.surround.
	Surround string `json:"surround,omitempty" placeholder:"CODEC" help:"Always make a second audio group, in ac3 or eac3. With source, only a file with Dolby or more than two channels gets one."`
}

// JobDefaults are the keys of vod that stand for the [JobOptions] which a job does not set.
type JobDefaults struct {
	BurnSubtitles string `yaml:"burn_subtitles" live:"true" kind:"name"`
	AcceptDamage  bool   `yaml:"accept_damage" live:"true"`
	FieldRate     bool   `yaml:"field_rate" live:"true"`
	Loudness      int    `yaml:"loudness" live:"true" min:"-40" max:"0"`
	Surround      string `yaml:"surround" live:"true" kind:"name"`
}

// Or returns the values of the options, with defaults in place of those that are not set.
func (o JobOptions) Or(defaults JobDefaults) JobDefaults {
	return JobDefaults{
		BurnSubtitles: *cmp.Or(o.BurnSubtitles, &defaults.BurnSubtitles),
		AcceptDamage:  *cmp.Or(o.AcceptDamage, &defaults.AcceptDamage),
		FieldRate:     *cmp.Or(o.FieldRate, &defaults.FieldRate),
		Loudness:      *cmp.Or(o.Loudness, &defaults.Loudness),
		Surround:      cmp.Or(o.Surround, defaults.Surround),
	}
}
