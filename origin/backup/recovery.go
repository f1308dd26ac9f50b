//lint:file-ignore SA1019 the age of Debian 12, which must open the copies, knows no post-quantum keys

package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"

	"weir/internal/format/textfile"
)

// The layout of a file in age's format (https://age-encryption.org/v1).
const (
	ageIntro     = "age-encryption.org/"
	ageChunk     = 64 << 10 // bytes of content, which one tag follows
	ageTag       = 16
	ageX25519Top = 184 // the header for one recipient, and the nonce
)

// maxKeyFile bounds a file of recovery keys, in bytes.
const maxKeyFile = 64 << 10

// A RecoveryKey opens the snapshots that were encrypted to its public key. It is an X25519 identity of age.
type RecoveryKey struct{ identity *age.X25519Identity }

// NewRecoveryKey returns a random key.
func NewRecoveryKey() (RecoveryKey, error) {
	identity, err := age.GenerateX25519Identity()
	return RecoveryKey{identity}, err
}

// ReadRecoveryKey reads the first key of a file as [RecoveryKey.File] or age-keygen makes it.
func ReadRecoveryKey(name string) (RecoveryKey, error) {
	f, err := os.Open(name)
	if err != nil {
		return RecoveryKey{}, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxKeyFile))
	if err != nil {
		return RecoveryKey{}, err
	}
	for word := range strings.FieldsSeq(string(textfile.UTF8(text))) { // a password manager may have joined the lines
		if identity, err := age.ParseX25519Identity(word); err == nil {
			return RecoveryKey{identity}, nil
		}
	}
	return RecoveryKey{}, fmt.Errorf("%s has no whole recovery key, which begins with AGE-SECRET-KEY-1", name)
}

// Public returns the key to which snapshots are encrypted.
func (k RecoveryKey) Public() PublicKey { return PublicKey(k.identity.Recipient().String()) }

// File returns the key as a file that weir and age read.
func (k RecoveryKey) File() string {
	return fmt.Sprintf("# weir recovery key %s\n# public key: %s\n%s\n", k.Public().ID(), k.Public(), k.identity)
}

// Decrypt returns the content of a file of that size that [PublicKey.Encrypt] has made, and the content's size.
func (k RecoveryKey) Decrypt(from io.Reader, size int64) (io.Reader, int64, error) {
	content, err := age.Decrypt(from, k.identity)
	body := size - ageX25519Top
	return content, body - ageTag*(1+(body-1)/(ageChunk+ageTag)), err
}

// A PublicKey is that of a [RecoveryKey], as in age1qy...; "": there is none.
type PublicKey string

// keyIDLength is that of a [PublicKey.ID].
const keyIDLength = 8

// ParsePublicKey verifies the spelling of a public key.
func ParsePublicKey(text string) (PublicKey, error) {
	recipient, err := age.ParseX25519Recipient(text)
	if err != nil { // its text would repeat a secret key that was given by mistake
		return "", errors.New("it is no X25519 public key of age, which begins with age1 and has 62 characters")
	}
	return PublicKey(recipient.String()), nil
}

// ID returns the end of the key, which names it in the names of files.
func (p PublicKey) ID() string { return string(p[max(0, len(p)-keyIDLength):]) }

// SizeOf returns the size of what Encrypt makes of so many bytes.
func (p PublicKey) SizeOf(size int64) int64 {
	if p == "" {
		return size
	}
	return ageX25519Top + size + ageTag*(1+(size-1)/ageChunk)
}

// Encrypt returns a file in age's format. Without a key it returns the content as it is.
func (p PublicKey) Encrypt(content io.Reader) (io.Reader, error) {
	if p == "" {
		return content, nil
	}
	recipient, err := age.ParseX25519Recipient(string(p))
	if err != nil {
		return nil, err
	}
	return age.EncryptReader(content, recipient)
}

// decrypted returns the content of a snapshot's file, which need not be encrypted. key may be nil.
func decrypted(f *os.File, size int64, key *RecoveryKey) (io.ReaderAt, int64, error) {
	intro := make([]byte, len(ageIntro))
	if _, err := f.ReadAt(intro, 0); err != nil || string(intro) != ageIntro { // the zip reader reports that error
		return f, size, nil
	}
	if key == nil {
		return nil, 0, fmt.Errorf("%s is encrypted: give the file of your recovery key by --key FILE", f.Name())
	}
	content, size, err := age.DecryptReaderAt(f, size, key.identity)
	if _, foreign := errors.AsType[*age.NoIdentityMatchError](err); foreign {
		return nil, 0, fmt.Errorf("%s is not encrypted to the recovery key %s: give the key whose ID is in the copy's name", f.Name(), key.Public().ID())
	} else if err != nil {
		return nil, 0, fmt.Errorf("%s is damaged: %w", f.Name(), err)
	}
	return content, size, nil
}

// sealWork is scrypt's work factor. It is low, since nobody has chosen the passphrase.
const sealWork = 10

// Seal encrypts a short text with a random passphrase.
func Seal(text []byte, passphrase string) ([]byte, error) {
	recipient, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return nil, err
	}
	recipient.SetWorkFactor(sealWork)
	sealed, err := age.EncryptReader(bytes.NewReader(text), recipient)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(sealed)
}

// Unseal returns the text that [Seal] has encrypted.
func Unseal(sealed []byte, passphrase string) ([]byte, error) {
	identity, err := age.NewScryptIdentity(passphrase)
	if err != nil {
		return nil, err
	}
	identity.SetMaxWorkFactor(sealWork)
	text, err := age.Decrypt(bytes.NewReader(sealed), identity)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(text)
}
