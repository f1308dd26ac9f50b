package history

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// A page's file has its form, encrypted by AES-256 in counter mode, so that a report still reads only the parts that it needs.
//
//	file = nonce(12 bytes) checksum(4 bytes) encrypted form
//
// The form's own checksums find damage. A one-way hash with a key would hide the viewers too, but it reorders them: sets
// that have only their lowest hashes could then be neither converted nor joined with those under another key.
const (
	nonceSize  = 12
	headerSize = nonceSize + sumSize

	clearSuffix     = ".page" // of release 1.2, whose files have only the form
	encryptedSuffix = ".enc"
)

// A file names a page on the disk.
type file struct {
	Ref
	key string // its ID; "": the file is in the clear
}

// name returns where the file is in a shelf's directory. It has the version, so that a process with an earlier one
// never replaces a later one: during an upgrade two share the directory.
func (f file) name() string {
	if f.key == "" {
		return f.Name() + clearSuffix
	}
	return f.Name() + "." + f.key + encryptedSuffix
}

// fileOf is the reverse of [file.name].
func fileOf(name string) (f file, ok bool) {
	page, isEncrypted := strings.CutSuffix(name, encryptedSuffix)
	if isEncrypted {
		page, f.key, _ = strings.CutLast(page, ".")
	} else {
		page = strings.TrimSuffix(page, clearSuffix)
	}
	f.Ref, ok = refOf(page)
	return f, ok && f.name() == name
}

// isPartial reports whether a name is that of a page which is being written.
func isPartial(name string) bool {
	return strings.Contains(name, clearSuffix+".") || strings.Contains(name, encryptedSuffix+".")
}

// formSize returns how many bytes the form has in a file of a size.
func (f file) formSize(size int64) int64 {
	if f.key == "" {
		return size
	}
	return max(size-headerSize, 0)
}

// encrypt returns the content of a form's file.
func (k *key) encrypt(form []byte) []byte {
	w := make(encoder, nonceSize, headerSize+len(form))
	rand.Read(w)
	w.seal(0)
	w = append(w, form...)
	k.xor(w[headerSize:], w[:nonceSize], 0)
	return w
}

// xor encrypts or decrypts a part of a form, which begins at an offset.
func (k *key) xor(part, nonce []byte, offset int) {
	var counter, skipped [aes.BlockSize]byte
	copy(counter[:], nonce)
	binary.BigEndian.PutUint32(counter[nonceSize:], uint32(offset/aes.BlockSize))
	stream := cipher.NewCTR(k.block, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:offset%aes.BlockSize])
	stream.XORKeyStream(part, part)
}

// sourceIn returns the form of a size that a file has. k is nil if the file is in the clear.
func sourceIn(f io.ReaderAt, size int64, k *key) (source, error) {
	read := func(from, to int) ([]byte, error) {
		b := make([]byte, to-from)
		_, err := f.ReadAt(b, int64(from))
		if errors.Is(err, io.EOF) {
			err = errForm
		}
		return b, err
	}
	var header []byte
	if k != nil {
		var err error
		if header, err = read(0, headerSize); err != nil {
			return nil, err
		}
		if sealed(header).Failed() { // else the form would seem to be of a later release
			return nil, errForm
		}
	}
	return func(from, to int) ([]byte, error) {
		if int64(to) > min(size, MaxPage) {
			return nil, errForm
		}
		part, err := read(len(header)+from, len(header)+to)
		if err == nil && k != nil {
			k.xor(part, header[:nonceSize], from)
		}
		return part, err
	}, nil
}
