package tier

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// A Gate is what the manual has operators wait for after they have upgraded a machine.
type Gate struct {
	Args []string // of a weir command that has to succeed
	Says string   // what that has to print; "": anything
}

// UpgradeGate returns the gate in the row of docs/upgrade.md for some machines, such as "edges".
func UpgradeGate(machines string) (Gate, error) {
	root, err := SourceRoot()
	if err != nil {
		return Gate{}, err
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "upgrade.md"))
	if err != nil {
		return Gate{}, err
	}
	row := regexp.MustCompile(`(?m)^\| \d \| ` + machines + " \\| `weir ([^`]+)`[^`|]*(?:`([^`]+)`)?").FindStringSubmatch(string(page))
	if row == nil {
		return Gate{}, fmt.Errorf("docs/upgrade.md has no gate for %s", machines)
	}
	return Gate{Args: strings.Fields(row[1]), Says: row[2]}, nil
}
