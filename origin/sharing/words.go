package sharing

import (
	"fmt"
	"strings"
	"time"
)

// sentences returns the evidence in plain words, for a subscriber with a limit of streams or with 0.
func (e *Evidence) sentences(limit int) (all []string) {
	if e.Networks.Most > 0 {
		all = append(all, e.aboutNetworks())
	}
	if e.Residents > 0 {
		all = append(all, fmt.Sprintf("About %d separate homes use it day after day.", e.Residents))
	}
	if e.Countries.Most > 0 {
		all = append(all, fmt.Sprintf("It played in %s countries at the same time (%s), for %s in all.",
			upTo(e.Countries.Most), strings.Join(e.Where, ", "), inWords(e.Countries.For)))
	}
	if e.Occasions > 0 {
		all = append(all, e.aboutRefusals())
	}
	if e.Titles.Most > 0 {
		all = append(all, fmt.Sprintf("It played %s titles at once around the clock, for %s.", upTo(e.Titles.Most), inWords(e.Titles.For)))
	}
	if limit > usualStreams && e.weight.playing > 0 {
		all = append(all, fmt.Sprintf("Its limit of %d streams lowers the score.", limit))
	}
	return all
}

func (e *Evidence) aboutNetworks() string {
	text := fmt.Sprintf("It played on %s networks at the same time, for %s in all.", upTo(e.Networks.Most), inWords(e.Networks.For))
	if e.Homes.Most == 0 {
		return text + " They look like those of one household."
	}
	return fmt.Sprintf("%s %d of them look like separate homes.", text, e.Homes.Most)
}

func (e *Evidence) aboutRefusals() string {
	text := fmt.Sprintf("It was refused for too many streams on %s (%s)", count(e.Occasions, "occasion"), count(int(e.Refusals), "request"))
	if e.Contested == 0 {
		return text + "."
	}
	return fmt.Sprintf("%s, %s while separate homes played.", text, count(e.Contested, "time"))
}

func upTo(most int) string {
	if most == 2 {
		return "2"
	}
	return fmt.Sprint("up to ", most)
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func inWords(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return count(max(int(d.Seconds()), 1), "second")
	case d < 2*time.Hour:
		return count(int(d.Minutes()), "minute")
	case d < 72*time.Hour:
		return count(int(d.Hours()), "hour")
	}
	return count(int(d.Hours()/24), "day")
}
