package hlsfolder

import (
	"bufio"
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"weir/playlist"
)

// decryption returns what makes size bytes readable that are under a key; nil: the key is not in the folder.
func (r *rendition) decryption(key *playlist.Key, size int64) (func(io.Reader) io.Reader, error) {
	if key == nil || strings.HasPrefix(key.Method, "SAMPLE-") { // the container is in the clear
		return func(in io.Reader) io.Reader { return in }, nil
	}
	if key.Method == "AES-128" && size%aes.BlockSize != 0 {
		return nil, fmt.Errorf("it is truncated, or not encrypted: %d bytes are no whole blocks of AES-128", size)
	}
	if key.Method != "AES-128" || isRemote(key.URI) || key.KeyFormat != "" && key.KeyFormat != "identity" {
		return nil, nil
	}
	f := r.files[r.pathOf(key.URI)]
	if f == nil || f.size != aes.BlockSize {
		return nil, fmt.Errorf("its key %s is not 16 bytes", r.pathOf(key.URI))
	}
	secret, err := r.read(regularFile{source: f.source, size: f.size}, aes.BlockSize)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	// Without the attribute "the Media Sequence Number is to be used as the IV" (HLSbis 5.2).
	iv := binary.BigEndian.AppendUint64(make([]byte, 8), r.number)
	if key.IV != "" {
		digits := strings.Repeat("0", 2*aes.BlockSize) + key.IV[2:]
		if iv, err = hex.DecodeString(digits[len(digits)-2*aes.BlockSize:]); err != nil {
			return nil, err
		}
	}
	return func(in io.Reader) io.Reader {
		return &decrypter{from: bufio.NewReader(in), mode: cipher.NewCBCDecrypter(block, iv), buf: make([]byte, 32<<10)}
	}, nil
}

// A decrypter reads AES-128 in CBC mode with PKCS7 padding.
type decrypter struct {
	from       *bufio.Reader
	mode       cipher.BlockMode
	buf, ready []byte
	err        error // after ready
}

func (d *decrypter) Read(p []byte) (int, error) {
	if len(d.ready) == 0 && d.err == nil {
		d.ready, d.err = d.next()
	}
	if len(d.ready) == 0 {
		return 0, d.err
	}
	n := copy(p, d.ready)
	d.ready = d.ready[n:]
	return n, nil
}

func (d *decrypter) next() ([]byte, error) {
	n, err := io.ReadFull(d.from, d.buf)
	if err != nil && (err != io.ErrUnexpectedEOF || n%aes.BlockSize != 0) {
		return nil, err
	}
	clear := d.buf[:n]
	d.mode.CryptBlocks(clear, clear)
	if _, err := d.from.Peek(1); err != io.EOF {
		return clear, err
	}
	pad := int(clear[n-1])
	if pad < 1 || pad > aes.BlockSize || bytes.Count(clear[n-pad:], clear[n-1:]) != pad {
		return nil, errors.New("it is truncated, or its key is wrong: it does not end with the padding of AES-128")
	}
	return clear[:n-pad], io.EOF
}
