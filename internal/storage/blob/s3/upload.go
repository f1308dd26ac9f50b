package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"time"

	"github.com/minio/minio-go/v7"

	"weir/internal/storage/blob"
)

const (
	// partSize is the size of a part, and of the largest object that goes in one request.
	partSize = 8 << 20
	// maxParts is how many parts S3 allows. Objects of more than 78 GiB have larger ones.
	maxParts = 10_000
	// uploadMemory is what all uploads together hold in memory. Each counts as leastBuffer at least,
	// so that 32 run at a time at most.
	uploadMemory = 64 << 20
	leastBuffer  = uploadMemory / 32

	// abortWithin is how long a failed upload waits for the server to drop its parts.
	abortWithin = 3 * time.Second
	// abandonedAfter is the age at which no origin can be working on an upload any more.
	abandonedAfter = 24 * time.Hour
)

// Put implements [blob.Store].
func (b *Bucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := blob.CheckCall(ctx, key, size); err != nil {
		return b.failed("store", key, err)
	}
	ctx = blob.Patient(ctx)
	if size > partSize {
		return b.failed("store", key, b.putParts(ctx, b.prefix+key, r, size))
	}
	return b.putWhole(ctx, key, r, size)
}

func (b *Bucket) putWhole(ctx context.Context, key string, r io.Reader, size int64) error {
	return b.failed("store", key, b.send(ctx, r, size, func(data io.Reader, sums checksums) error {
		stored, err := b.client.PutObject(ctx, b.name, b.prefix+key, data, size, sums.md5, sums.sha256, minio.PutObjectOptions{DisableContentSha256: true})
		if err == nil && stored.ETag == "" { // a web server that answers 200 to everything has stored nothing
			return errNotS3
		}
		return err
	}))
}

func (b *Bucket) putParts(ctx context.Context, object string, r io.Reader, size int64) (err error) {
	var id string
	err = b.call(ctx, opPut, func() (err error) {
		id, err = b.client.NewMultipartUpload(ctx, b.name, object, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			b.abandon(ctx, object, id)
		}
	}()
	var parts []minio.CompletePart
	each := max(partSize, size/maxParts+1)
	for left := size; left > 0; left -= each {
		n, part := min(each, left), minio.CompletePart{PartNumber: len(parts) + 1}
		err := b.send(ctx, r, n, func(data io.Reader, sums checksums) error {
			stored, err := b.client.PutObjectPart(ctx, b.name, object, id, part.PartNumber, data, n,
				minio.PutObjectPartOptions{Md5Base64: sums.md5, Sha256Hex: sums.sha256, DisableContentSha256: true})
			part.ETag = stored.ETag
			return err
		})
		if err != nil {
			return err
		}
		parts = append(parts, part)
	}
	return b.call(ctx, opPut, func() error {
		_, err := b.client.CompleteMultipartUpload(ctx, b.name, object, id, parts, minio.PutObjectOptions{})
		return err
	})
}

// checksums go with the bytes of a request. All servers compare the MD5, and the SHA-256 is part of the
// signature. (DisableContentSha256 only turns off signatures in chunks, which some servers do not know.)
type checksums struct{ md5, sha256 string }

// send reads n bytes of r into memory, once there is room, and has request send them.
func (b *Bucket) send(ctx context.Context, r io.Reader, n int64, request func(io.Reader, checksums) error) error {
	weight := min(max(n, leastBuffer), uploadMemory)
	if err := b.buffers.Acquire(ctx, weight); err != nil {
		return err
	}
	defer b.buffers.Release(weight)
	data := make([]byte, n) // not pooled: net/http may still read it after a request has failed
	if _, err := io.ReadFull(r, data); err == io.EOF {
		return io.ErrUnexpectedEOF
	} else if err != nil {
		return err
	}
	weak, strong := md5.Sum(data), sha256.Sum256(data)
	sums := checksums{base64.StdEncoding.EncodeToString(weak[:]), hex.EncodeToString(strong[:])}
	if err := b.call(ctx, opPut, func() error { return request(bytes.NewReader(data), sums) }); err != nil {
		return err
	}
	b.metrics.sent.Add(float64(n))
	return nil
}

// abandon has the server drop the parts of a failed upload. If it cannot, a sweep does so later.
func (b *Bucket) abandon(ctx context.Context, object, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWithin)
	defer cancel()
	if err := b.abort(ctx, object, id); err != nil {
		b.log.Debug("the parts of a failed upload stay in the bucket for a day", "file", object, "error", b.explain(opDelete, err))
	}
}

func (b *Bucket) abort(ctx context.Context, object, id string) error {
	err := b.client.AbortMultipartUpload(ctx, b.name, object, id)
	if minio.ToErrorResponse(err).Code == minio.NoSuchUpload {
		return nil
	}
	return err
}

// sweep aborts the uploads that began before a time. Their parts cost money, and no listing of objects shows them.
func (b *Bucket) sweep(ctx context.Context, before time.Time) error {
	for _, prefix := range b.swept {
		for key, id, more := "", "", true; more; {
			found, err := b.client.ListMultipartUploads(ctx, b.name, b.prefix+prefix, key, id, "", pageSize)
			for _, u := range found.Uploads {
				if err == nil && u.Initiated.Before(before) {
					err = b.abort(ctx, u.Key, u.UploadID)
				}
			}
			if err != nil {
				return b.failed("abort abandoned uploads in", prefix, b.explain(opSweep, err))
			}
			more = found.IsTruncated
			if more && found.NextKeyMarker == key && found.NextUploadIDMarker == id {
				return b.failed("abort abandoned uploads in", prefix, errors.New("the server lists the same ones again and again"))
			}
			key, id = found.NextKeyMarker, found.NextUploadIDMarker
		}
	}
	return nil
}
