package encoder

import (
	"slices"
	"time"

	"weir/encoder/ffmpeg"
)

// A card decides which of a channel's runs use the hardware encoder. It has only a few sessions for the whole machine,
// and a channel takes twice its share while it prepares another run. channel.mu guards it.
type card struct {
	runs          []*run    // that may have held sessions when the last of them started
	freeing       bool      // the next run waits for them to stop
	softwareUntil time.Time // runs that start before it do without the card, which has failed
	failed        time.Time // when a run that used it last failed on air
}

// tools returns what a new run encodes with.
func (k *card) tools(all *ffmpeg.Tools, r *run) *ffmpeg.Tools {
	if r.began.Before(k.softwareUntil) {
		return all.Software()
	}
	k.runs = append(slices.DeleteFunc(k.runs, func(x *run) bool { return isOver(x) || x.stream != nil && !x.hardware }), r)
	return all
}

// failsAgain records that a run has failed on air, as a driver does that cannot take some frames or their captions. The
// second time within a backoff, it starts one and returns true.
func (k *card) failsAgain(now time.Time) bool {
	again := now.Sub(k.failed) < hardwareBackoff
	k.failed = now
	if again {
		k.softwareUntil = now.Add(hardwareBackoff)
	}
	return again
}

// free stops the runs whose sessions the newest one may have lacked, and reports whether there were any.
func (k *card) free() bool {
	k.freeing = len(k.runs) > 1
	if k.freeing {
		for _, r := range k.runs {
			r.finish()
		}
	}
	return k.freeing
}

// isFreeing reports whether runs that free has stopped still hold their sessions.
func (k *card) isFreeing() bool {
	k.freeing = k.freeing && slices.ContainsFunc(k.runs, func(r *run) bool { return !isOver(r) })
	return k.freeing
}

// isDue reports whether the run on air encodes by software, and the card's backoff is over.
func (k *card) isDue(r *run, now time.Time) bool {
	return !k.softwareUntil.IsZero() && !now.Before(k.softwareUntil) && r.plan.Encoder != "" && !r.hardware
}
