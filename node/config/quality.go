package config

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Quality says when an edge offers less than the highest quality.
type Quality struct {
	Auto      bool     `yaml:"auto" live:"true"`
	MinHeight string   `yaml:"min_height" kind:"height" live:"true"`
	MaxHeight string   `yaml:"max_height" kind:"height" live:"true"`
	Caps      []string `yaml:"caps" kind:"cap" words:"true" live:"true"`
}

const (
	heightExample = "a height, as in 720p"
	capExample    = "a channel and a height, as in news:720p"
	maxLines      = 8640
)

// Heights returns the floor and the cap of all titles, in lines; 0: there is none.
func (q *Quality) Heights() (least, most int) { return linesOf(q.MinHeight), linesOf(q.MaxHeight) }

// ChannelHeights returns the caps in lines, by channel. Of two for one channel, the lower counts.
func (q *Quality) ChannelHeights() map[string]int {
	all := map[string]int{}
	for _, text := range q.Caps {
		channel, height, _ := strings.Cut(text, ":")
		all[channel] = min(linesOf(height), cmp.Or(all[channel], maxLines))
	}
	return all
}

// linesOf reads a height such as 720p or 720; 0: it is none.
func linesOf(height string) int {
	n, err := strconv.Atoi(strings.TrimSuffix(strings.ToLower(height), "p"))
	if err != nil || n < 0 || n > maxLines {
		return 0
	}
	return n
}

func parseHeight(s string) (string, error) {
	if linesOf(s) == 0 {
		return "", errorf("%.80q is not "+heightExample+": allowed are 1p to %dp; for no limit, unset the key", s, maxLines)
	}
	return fmt.Sprintf("%dp", linesOf(s)), nil
}

func parseCap(s string) (string, error) {
	channel, height, ok := strings.Cut(s, ":")
	if !ok {
		return "", errorf("%.80q is not "+capExample, s)
	}
	if err := CheckChannelName(channel); err != nil {
		return "", err
	}
	height, err := parseHeight(height)
	return channel + ":" + height, err
}
