package config

import (
	"cmp"
	"strings"

	"weir/internal/storage/records/postgres"
)

// DatabaseURL returns the URL of the fleet's database, which may have a password; "": the node is in no fleet.
func (c *Origin) DatabaseURL() string { return cmp.Or(c.Database, c.DatabaseInFile) }

func (c *Origin) readDatabase(s *source) {
	switch {
	case c.DatabaseFile == "":
	case s.given("database"):
		s.badf("database_file", "database and database_file say the same thing: give one of them")
	default:
		c.DatabaseInFile = readWith(s, "database_file", c.DatabaseFile, func(_ string, text []byte) (string, error) {
			address := strings.TrimSpace(string(text))
			return address, postgres.CheckURL(address)
		})
	}
}
