package api

import (
	"encoding/json"
	"testing"
)

// A script may send this for fields that it leaves alone.
func TestFalseAndZeroStandForTheConfig(t *testing.T) {
	var o JobOptions
	err := json.Unmarshal([]byte(`{"burn_subtitles":"","accept_damage":false,"field_rate":false,"loudness":0,"surround":""}`), &o)
	config := JobDefaults{BurnSubtitles: "de", AcceptDamage: true, FieldRate: true, Loudness: -23, Surround: "ac3"}
	if got := o.Or(config); err != nil || got != config {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestOffNamesOnlyOptionsThatAreNotTurnedOn(t *testing.T) {
	for name, valid := range map[string]bool{"accept_damage": true, "field_rate": false, "loudness": false, "ladder": false} {
		err := JobOptions{FieldRate: true, Loudness: -23, Off: []string{name}}.CheckOff()
		if (err == nil) != valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
