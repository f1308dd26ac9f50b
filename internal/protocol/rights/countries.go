package rights

import (
	"fmt"
	"slices"
	"strings"
)

// Countries are codes of ISO 3166-1, such as DE, in order. nil stands for the whole world, and an empty list for nowhere.
type Countries []string

// assigned has the codes of ISO 3166-1, and XK, which databases of addresses use for Kosovo.
const assigned = "" +
	"AD AE AF AG AI AL AM AO AQ AR AS AT AU AW AX AZ BA BB BD BE BF BG BH BI BJ BL BM BN BO BQ BR BS BT BV BW BY BZ CA CC CD CF CG " +
	"CH CI CK CL CM CN CO CR CU CV CW CX CY CZ DE DJ DK DM DO DZ EC EE EG EH ER ES ET FI FJ FK FM FO FR GA GB GD GE GF GG GH GI GL " +
	"GM GN GP GQ GR GS GT GU GW GY HK HM HN HR HT HU ID IE IL IM IN IO IQ IR IS IT JE JM JO JP KE KG KH KI KM KN KP KR KW KY KZ LA " +
	"LB LC LI LK LR LS LT LU LV LY MA MC MD ME MF MG MH MK ML MM MN MO MP MQ MR MS MT MU MV MW MX MY MZ NA NC NE NF NG NI NL NO NP " +
	"NR NU NZ OM PA PE PF PG PH PK PL PM PN PR PS PT PW PY QA RE RO RS RU RW SA SB SC SD SE SG SH SI SJ SK SL SM SN SO SR SS ST SV " +
	"SX SY SZ TC TD TF TG TH TJ TK TL TM TN TO TR TT TV TW TZ UA UG UM US UY UZ VA VC VE VG VI VN VU WF WS XK YE YT ZA ZM ZW "

// ParseCountries reads codes in any case and order. It returns nil for none.
func ParseCountries(codes []string) (all Countries, _ error) {
	for _, text := range codes {
		code := strings.ToUpper(strings.TrimSpace(text))
		if !slices.Contains(strings.Fields(assigned), code) {
			return nil, fmt.Errorf("%.20q is no country: use the two letters of ISO 3166-1, such as DE, US or GB", text)
		}
		all = append(all, code)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Has reports whether a viewer in a country may watch. "" stands for an unknown one, which only the whole world has.
func (c Countries) Has(country string) bool { return c == nil || slices.Contains(c, country) }

// Within returns the countries that both have.
func (c Countries) Within(other Countries) Countries {
	if c == nil {
		return other
	}
	if other == nil {
		return c
	}
	return slices.DeleteFunc(append(Countries{}, c...), func(code string) bool { return !other.Has(code) })
}

// Equal reports whether both are the same.
func (c Countries) Equal(other Countries) bool {
	return (c == nil) == (other == nil) && slices.Equal(c, other)
}
