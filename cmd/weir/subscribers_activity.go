package main

import (
	"fmt"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

// usualEvents is how many playbacks and refusals weir subscribers show prints without --all.
const usualEvents = 10

// printActivity prints at most so many of a subscriber's playbacks, and of their refusals.
func printActivity(e env, a *api.SubscriberActivity, limit int) error {
	if !a.Kept {
		_, err := fmt.Fprintln(e.out, "\nPlaybacks and refusals are not kept (activity.keep).")
		return err
	}
	now := time.Now()
	played := newTable("PLAYED", "FOR", "TITLE", "DEVICE", "PLACE", "EDGE", "START", "STALLS", "ERRORS")
	for _, p := range a.Playbacks[:min(len(a.Playbacks), limit)] {
		length := span(p.Until.Sub(p.At))
		if p.Playing {
			length = "playing"
		} else if p.Overdue {
			length += " or more"
		}
		start, stalls, failures := qualityOfPlayback(p)
		place := dash(printable(strings.TrimSpace(p.Country + " " + p.Network)))
		played.line(at(p.At, now), length, titleOfEvent(p.SubscriberEvent), printable(p.Device), place, printable(p.Edge), start, stalls, failures)
	}
	if err := printEvents(e, played, "playbacks", len(a.Playbacks), limit); err != nil {
		return err
	}
	refused := newTable("REFUSED", "TIMES", "TITLE", "DEVICE", "EDGE", "REASON")
	for _, r := range a.Refusals[:min(len(a.Refusals), limit)] {
		refused.line(at(r.Until, now), r.Count, titleOfEvent(r.SubscriberEvent), printable(r.Device), printable(r.Edge), printable(r.Reason+": "+r.Explanation))
	}
	return printEvents(e, refused, "refusals", len(a.Refusals), limit)
}

func printEvents(e env, t *table, what string, count, limit int) error {
	if count == 0 {
		_, err := fmt.Fprintf(e.out, "\nNo %s in the last two weeks.\n", what)
		return err
	}
	fmt.Fprintln(e.out)
	err := t.print(e.out)
	if count > limit {
		fmt.Fprintf(e.err, "These are %d of %d %s. For the others, add --all.\n", limit, count, what)
	}
	return err
}

func titleOfEvent(v api.SubscriberEvent) string {
	if v.Kind == "" || v.Kind == "live" {
		return dash(printable(v.Title))
	}
	return printable(v.Title) + " (" + strings.ReplaceAll(v.Kind, "_", "-") + ")"
}

// qualityOfPlayback returns what the player has reported.
func qualityOfPlayback(p api.SubscriberPlayback) (start, stalls, failures string) {
	if !p.Reports {
		return "-", "-", "-"
	}
	start, stalls = "-", fmt.Sprint(p.Stalls)
	if p.StartSeconds > 0 {
		start = fmt.Sprintf("%.1fs", p.StartSeconds)
	}
	if p.StalledSeconds > 0 {
		stalls += fmt.Sprintf(" (%.1fs)", p.StalledSeconds)
	}
	return start, stalls, fmt.Sprint(p.Errors)
}
