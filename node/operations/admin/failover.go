package admin

import (
	"net/http"
	"slices"

	"weir/internal/protocol/api"
	"weir/origin"
)

// switchEncoder pins an encoder, or unpins it. An empty request does neither, so that a script with an unset
// variable changes nothing.
func (a channelAPI) switchEncoder(r *http.Request) (int, any, error) {
	var asked api.SwitchRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	if asked.Auto == (asked.Encoder != "") {
		return 0, nil, api.BadRequest(`give either "encoder", the name of the one to put on air, or "auto": true`)
	}
	if err := a.origin.Switch(r.PathValue("channel"), asked.Encoder); err != nil {
		return 0, nil, err
	}
	return a.now(r)
}

// failoverOf returns a channel's encoders as the API has them; nil: the origin lists none.
func failoverOf(s *origin.StreamInfo) *api.Failover {
	if len(s.Encoders) == 0 {
		return nil
	}
	f := &api.Failover{Why: s.OnAirWhy, Since: s.OnAirAt, Pinned: s.Pinned}
	for _, e := range s.Encoders {
		f.Encoders = append(f.Encoders, api.Push{Name: e.Name, Remote: e.Remote, OnAir: e.OnAir, Preferred: e.Preferred, Health: string(e.Health), Fault: e.Fault, Since: e.Since})
	}
	if on := f.OnAir(); on != nil && s.State == origin.StateLive && !s.Ended {
		f.OnBackup = slices.ContainsFunc(f.Encoders, func(p api.Push) bool { return p.Preferred && p.Name != on.Name })
		f.BackupLost = backupLost(f.Encoders, on)
	}
	return f
}

// backupLost reports whether there are backups for the push on air, and none is healthy. The backups are the other
// encoders. Only for a channel with one encoder does its push to the other origin count.
func backupLost(all []api.Push, on *api.Push) bool {
	backups := slices.DeleteFunc(slices.Clone(all), func(p api.Push) bool { return p.Name == on.Name })
	if len(backups) == 0 {
		backups = slices.DeleteFunc(slices.Clone(all), func(p api.Push) bool { return p.Remote == on.Remote })
	}
	return len(backups) > 0 && !slices.ContainsFunc(backups, func(p api.Push) bool { return p.Health == api.Healthy })
}
