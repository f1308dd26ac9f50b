package replica

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weir/internal/base/problem"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/redundancy/splice"
)

// settings returns the keys on which both origins of a pair should agree, with their values.
func (ro *Role) settings() pair.Settings {
	x, reloaded := &ro.pub.Config, ro.pub.Env.Config(ro.pub.Name)
	silent := cmp.Or(reloaded.Silent, splice.DefaultSilent).String()
	if reloaded.Silent < 0 {
		silent = "off"
	}
	return pair.Settings{
		"target_duration": x.TargetDuration.String(), "window": x.Window.String(), "retention": x.Retention.String(), "dvr": x.DVR.String(), "archive": x.Archive.String(),
		"low_latency": fmt.Sprint(!x.NoParts), "part_target": x.PartTarget.String(), "end_with_encoder": fmt.Sprint(x.EndWithEncoder),
		"ad_markers": [...]string{"daterange", "original", "both"}[min(x.AdMarkers, packager.AdBoth)], "hold": x.HoldFor.String(), "renditions": fmt.Sprint(slices.Sorted(slices.Values(x.Renditions))),
		"encoders": fmt.Sprint(reloaded.Encoders), "return_after": ro.switcher.Preference().ReturnAfter.String(), "silent": silent,
	}
}

// compareSettings notes, and logs once, how the peer's config of the channel differs.
func (ro *Role) compareSettings(peer pair.Settings) {
	ro.compared = ro.settings()
	mismatch := ro.compared.Differences(peer)
	if mismatch != "" && mismatch != ro.mismatch {
		ro.pub.Log.Warn("the other origin has another config for the channel: playlists follow that of the origin which leads", "keys", mismatch)
	}
	ro.mismatch = mismatch
}

// CompareAgain ends the session if a reload has changed the settings. The origins compare them as the next one opens.
// Where the link works only one way the session stays, since a follower without one would lead.
func (ro *Role) CompareAgain() {
	if ro == nil {
		return
	}
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if !ro.alone && ro.compared != nil && !maps.Equal(ro.compared, ro.settings()) {
		ro.session, ro.sending = "", nil
		ro.gate.Touch()
		ro.Kick()
	}
}

// Warnings implements [pair.Channel].
func (ro paired) Warnings() (list problem.List) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if m := ro.mismatch; m != "" {
		list = append(list, problem.New(problem.PeerChannelDiffers, ro.pub.Name,
			"channel "+ro.pub.Name+" has another config on the other origin, and its playlists follow the origin that leads: "+m))
	}
	if why := ro.refused; why != "" {
		list = append(list, problem.New(problem.PeerRefusesChannel, ro.pub.Name, "the other origin does not copy a channel: "+why))
	}
	return list
}
