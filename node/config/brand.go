package config

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"weir/internal/protocol/lineup"
)

// Brand is how the service presents itself to viewers.
type Brand struct {
	Name    string `yaml:"name" kind:"brand" live:"true"`
	Logo    string `yaml:"logo" kind:"image" live:"true"`
	Colour  string `yaml:"colour" kind:"colour" live:"true"`
	Contact string `yaml:"contact" kind:"text" live:"true"`

	SignUpURL string `yaml:"sign_up_url" kind:"shop" live:"true"`
	RenewURL  string `yaml:"renew_url" kind:"shop" live:"true"`
}

const (
	maxBrand = 60 // characters

	brandExample  = "a name of at most 60 characters, as in Harbour TV"
	imageExample  = "the path of an uploaded image, as in " + lineup.ImageDir + "ID"
	colourExample = `a colour, as in "#2f81f7"`
)

func checkBrand(s string) error {
	if checkText(s) != nil || utf8.RuneCountInString(s) > maxBrand {
		return errorf("%.80q is not %s", s, brandExample)
	}
	return nil
}

// checkImage does not repeat the value, which may be a URL with a password.
func checkImage(s string) error {
	if !lineup.IsImage(s) {
		return errorf("is not %s: upload the image in Settings, or by POST /api/v1/images", imageExample)
	}
	return nil
}

var hexColour = regexp.MustCompile(`^([0-9a-f]{3}){1,2}$`)

// colour returns a colour as #rrggbb.
func colour(s string) (string, error) {
	d := strings.TrimPrefix(strings.ToLower(trimPasted(s)), "#")
	if !hexColour.MatchString(d) {
		return s, errorf("%.40q is not %s", s, colourExample)
	}
	if len(d) == 3 {
		d = string([]byte{d[0], d[0], d[1], d[1], d[2], d[2]})
	}
	return "#" + d, nil
}
