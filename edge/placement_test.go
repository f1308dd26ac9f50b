package edge

import "time"

// What players and other edges see of package placement.
const (
	cmsdField          = "CMSD-Dynamic"
	sparesName         = "weir-edges.json"
	signedOriginPrefix = "weir_page="

	maxPathways    = 4                      // in a manifest
	backgroundKept = 2 * time.Minute        // for which a ladder is kept
	maxHops        = 3                      // redirects of one viewer
	recentStarts   = 8                      // that decide whether viewers can be redirected
	governEvery    = 250 * time.Millisecond // until a new policy of quality holds
)

// A manifest is a steering manifest as a player reads it (HLSbis 7.1).
type manifest struct {
	Version  int      `json:"VERSION"`
	TTL      int      `json:"TTL"`
	Reload   string   `json:"RELOAD-URI"`
	Priority []string `json:"PATHWAY-PRIORITY"`
	Near     []string `json:"WEIR-NEAR"`
	Clones   []struct {
		Base        string `json:"BASE-ID"`
		ID          string `json:"ID"`
		Replacement struct {
			Host     string            `json:"HOST"`
			Variants map[string]string `json:"PER-VARIANT-URIS"`
			Params   map[string]string `json:"PARAMS"`
		} `json:"URI-REPLACEMENT"`
	} `json:"PATHWAY-CLONES"`
}
