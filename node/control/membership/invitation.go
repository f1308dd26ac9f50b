package membership

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"regexp"
	"strings"
	"time"
	"unicode"

	"weir/internal/format/textfile"
	"weir/internal/transport/tunnel"
)

// An Invitation is what an operator carries to a new machine.
type Invitation struct {
	head      invitationHead
	addresses []string // of the origins' ports for joining
}

// invitationHead is how an invitation's bytes begin. The addresses and a checksum follow.
type invitationHead struct {
	Service [tunnel.FingerprintSize]byte
	Secret  [16]byte
	Expires uint32 // only for messages: the origin decides by its record
}

// invitationPrefix has the version of the format and of the protocol.
const invitationPrefix = "weir1-"

var (
	invitationCode = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)
	invitationText = regexp.MustCompile(`(weir[0-9]{1,3}-)([a-z0-9]*)`)
)

// Text returns the invitation as one word, which needs no quotes. It is a secret.
func (i Invitation) Text() string {
	raw, _ := binary.Append(nil, binary.BigEndian, i.head) // it has a fixed size
	raw = append(raw, strings.Join(i.addresses, ",")...)
	return invitationPrefix + invitationCode.EncodeToString(binary.BigEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw)))
}

// ParseInvitation reads an invitation as it was pasted or saved: in any case, wrapped, in quotes, or with its command.
// An error repeats nothing of the text.
func ParseInvitation(text string) (i Invitation, _ error) {
	text = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, string(textfile.UTF8([]byte(text))))
	found := invitationText.FindStringSubmatch(text)
	if found == nil {
		return i, errors.New("this is no invitation: one begins with " + invitationPrefix + ", and weir invite makes it on the first machine")
	}
	if found[1] != invitationPrefix {
		return i, errors.New("this invitation is from a later release of weir: install that release here")
	}
	raw, err := invitationCode.DecodeString(found[2])
	end := len(raw) - crc32.Size
	if err != nil || end <= binary.Size(i.head) || crc32.ChecksumIEEE(raw[:end]) != binary.BigEndian.Uint32(raw[end:]) {
		return i, errors.New("the invitation is cut off or mistyped: copy all of it again")
	}
	n, err := binary.Decode(raw, binary.BigEndian, &i.head)
	i.addresses = strings.Split(string(raw[n:end]), ",")
	return i, err
}

// Host returns the address of the origin that has made the invitation.
func (i Invitation) Host() string {
	host, _, _ := net.SplitHostPort(i.addresses[0])
	return host
}

// InvitationID returns the ID in a text, which may also be the invitation itself.
func InvitationID(text string) (string, error) {
	if id := strings.ToLower(strings.TrimSpace(text)); len(id) == idLength {
		return id, nil
	}
	i, err := ParseInvitation(text)
	if err != nil {
		return "", errors.New("this is neither an invitation nor its ID, which weir invite list shows")
	}
	return i.id(), nil
}

const idLength = 10

func (i Invitation) service() string    { return hex.EncodeToString(i.head.Service[:]) }
func (i Invitation) expires() time.Time { return time.Unix(int64(i.head.Expires), 0) }
func (i Invitation) id() string         { return idOf(i.head.Secret[:]) }

func digestOf(secret []byte) string { return fmt.Sprintf("%x", sha256.Sum256(secret)) }
func idOf(secret []byte) string     { return digestOf(secret)[:idLength] }

func expired(at time.Time) error {
	return cannotJoin("the invitation expired at %s: make a new one with weir invite", at.UTC().Format(time.RFC3339))
}
