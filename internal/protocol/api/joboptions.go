package api

import (
	"cmp"
	"slices"
)

// NoSubtitles is the value of burn_subtitles that draws none.
const NoSubtitles = "none"

// The options that [JobOptions.Off] may name.
const (
	OptionAcceptDamage = "accept_damage"
	OptionFieldRate    = "field_rate"
	OptionLoudness     = "loudness"
)

// JobOptions say how a file is encoded. Each is a field of a [JobRequest] and a parameter of an upload in one request.
// One that is false, 0 or empty has its value from [JobDefaults], since clients send those for what a user has left alone.
type JobOptions struct {
	// The language or number of the bitmap subtitles to draw into the video, or none. The default is vod.burn_subtitles.
	BurnSubtitles string `json:"burn_subtitles,omitempty"`
	// True makes damage that FFmpeg conceals a note instead of an error. False stands for vod.accept_damage.
	AcceptDamage bool `json:"accept_damage,omitempty"`
	// True makes a frame of each field of interlaced video. False stands for vod.field_rate.
	FieldRate bool `json:"field_rate,omitempty"`
	// The loudness to which each audio track is levelled by EBU R 128, from -40 to -10 LUFS. 0 stands for vod.loudness.
	Loudness int `json:"loudness,omitempty"`
	// The codec of a second audio group: ac3, eac3, or source for one only if the file has Dolby or more than two channels. The default is vod.surround.
	Surround string `json:"surround,omitempty"`
	// The options that are off for this job, even if the config turns them on.
	Off []string `json:"off,omitempty" enum:"accept_damage,field_rate,loudness"`
}

// CheckOff returns an error if Off names an unknown option, or one that is also turned on.
func (o JobOptions) CheckOff() error {
	isOn := map[string]bool{OptionAcceptDamage: o.AcceptDamage, OptionFieldRate: o.FieldRate, OptionLoudness: o.Loudness != 0}
	for _, name := range o.Off {
		on, known := isOn[name]
		if !known {
			return Invalid("off", "names %.40q: allowed are accept_damage, field_rate and loudness", name)
		}
		if on {
			return Invalid("off", "names %s, which the request also turns on", name)
		}
	}
	return nil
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
	if slices.Contains(o.Off, OptionAcceptDamage) {
		defaults.AcceptDamage = false
	}
	if slices.Contains(o.Off, OptionFieldRate) {
		defaults.FieldRate = false
	}
	if slices.Contains(o.Off, OptionLoudness) {
		defaults.Loudness = 0
	}
	return JobDefaults{
		BurnSubtitles: cmp.Or(o.BurnSubtitles, defaults.BurnSubtitles),
		AcceptDamage:  o.AcceptDamage || defaults.AcceptDamage,
		FieldRate:     o.FieldRate || defaults.FieldRate,
		Loudness:      cmp.Or(o.Loudness, defaults.Loudness),
		Surround:      cmp.Or(o.Surround, defaults.Surround),
	}
}
