package subscribers

import (
	"regexp"
	"strings"
)

// passwordHash matches the forms in which systems store passwords.
var passwordHash = regexp.MustCompile(`^(` + strings.Join([]string{
	`\$(\d[a-z]?|g?y|[PHS]|wp|apr1|sha1|md5|[bs]crypt[\w-]*|argon2\w*|pbkdf2[\w-]*)\$.{20,}`, // crypt(3) and its like
	`(?i:pbkdf2|[bs]crypt|argon2|sha-?\d+|md5)[\w-]*[$:].{20,}`,                              // Django, Werkzeug
	`\{[\w-]+\}.{20,}`,        // LDAP, Spring
	`AQAAAA[\w+/]{70,}={0,2}`, // ASP.NET
	// Bare digests from MD5 to SHA-512, with the prefix of a database or with a salt, and in base64.
	`(\*|0x|\\x|md5)?(?i:[\da-f]{32}|[\da-f]{40}|[\da-f]{56}|[\da-f]{64}|[\da-f]{96}|[\da-f]{128})([:$].+)?`,
	`[\w+/]{22}==|[\w+/]{27}=|[\w+/]{43}=|[\w+/]{86}==`,
}, "|") + `)$`)

// looksHashed reports whether a cell is probably the hash of a password.
func looksHashed(cell string) bool {
	const shortest = 23
	return len(cell) >= shortest && passwordHash.MatchString(cell)
}
