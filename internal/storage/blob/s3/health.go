package s3

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/storage/blob"
)

const (
	probeFailing = 2 * time.Second  // how often requests of a kind that fails are tried
	probeIdle    = 30 * time.Second // how long the server may go unasked
	sweepEvery   = 6 * time.Hour

	// probeKey is no valid key, so List does not show it.
	probeKey = ".weir-check"
)

// An op is a kind of request.
type op string

const (
	opPut    op = "put"
	opGet    op = "get"
	opList   op = "list"
	opDelete op = "delete"
	opSweep  op = "sweep"

	opVersions op = "versions"
	opPurge    op = "purge"
)

// permission names what a policy must allow for op.
func (o op) permission() string {
	return map[op]string{
		opPut:    "s3:PutObject",
		opGet:    "s3:GetObject and s3:ListBucket", // without the second, a missing object is a refusal
		opList:   "s3:ListBucket",
		opDelete: "s3:DeleteObject",
		opSweep:  "s3:ListBucketMultipartUploads and s3:AbortMultipartUpload",

		opVersions: "s3:ListBucketVersions",
		opPurge:    "s3:DeleteObjectVersion (which an object lock overrules)",
	}[o]
}

// health knows which kinds of request fail. A server may well answer some and refuse others.
type health struct {
	mu      sync.Mutex // guards failing and asked
	failing map[op]error
	asked   time.Time
	faults  faultlog.Log
}

// set notes how a request ended, and reports whether it has ended the last failure.
func (h *health) set(o op, err error) (recovered bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked = time.Now()
	if err == nil {
		recovered = len(h.failing) == 1 && h.failing[o] != nil
		delete(h.failing, o)
		return recovered
	}
	if h.failing == nil {
		h.failing = map[op]error{}
	}
	h.failing[o] = err
	return false
}

// failure returns one of the failures that last; nil: there is none.
func (h *health) failure() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range []op{opList, opGet, opPut, opDelete} {
		if err := h.failing[o]; err != nil {
			return fmt.Errorf("%s: %w", o, err)
		}
	}
	return nil
}

// due reports whether a request of a kind should be tried now.
func (h *health) due(o op) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.failing[o] != nil || o == opList && time.Since(h.asked) >= probeIdle
}

// note explains the error of a request, and keeps what it says about the bucket's health.
func (b *Bucket) note(ctx context.Context, o op, err error) error {
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		err = b.explain(o, err)
	}
	if err != nil && !errors.Is(err, blob.ErrNotFound) {
		b.health.set(o, err)
		b.health.faults.Of("failure", b.name).Warn(b.log, "requests to the bucket fail", "url", b.endpoint, "error", fmt.Errorf("%s: %w", o, err))
	} else if b.health.set(o, nil) {
		b.health.faults.Of("recovery", b.name).Info(b.log, "the bucket works again", "url", b.endpoint)
	}
	return err
}

// Warnings says what is wrong with the bucket now.
func (b *Bucket) Warnings() (all problem.List) {
	if err := b.health.failure(); err != nil {
		all = append(all, problem.Newf(problem.BucketFailing, b.name,
			"the bucket %s (store.s3) fails, which affects videos and the archive, and no live playback: %v", b.name, err))
	}
	if err := b.keys.current().err; err != nil {
		all = append(all, problem.Newf(problem.BucketCredentialsStale, b.name,
			"the bucket %s (store.s3) is used with the credentials that were read earlier: %v", b.name, err))
	}
	if b.Versioned() && b.hoards.Load() {
		all = append(all, problem.New(problem.BucketKeepsVersions, b.name, b.hoardingWarning()))
	}
	return all
}

// Run keeps Warnings current while nothing else asks the server, and aborts abandoned uploads. It returns
// when ctx ends.
func (b *Bucket) Run(ctx context.Context) error {
	var swept, rulesRead time.Time
	for {
		b.probe(ctx)
		if b.health.failure() == nil && time.Since(swept) >= sweepEvery {
			swept = time.Now()
			if err := b.sweep(ctx, swept.Add(-abandonedAfter)); err != nil && ctx.Err() == nil {
				b.log.Warn("parts of abandoned uploads may stay in the bucket", "error", err)
			}
		}
		if b.health.failure() == nil && b.Versioned() && time.Since(rulesRead) >= rulesEvery {
			rulesRead = time.Now()
			b.checkRules(ctx)
		}
		if !backoff.Sleep(ctx, probeFailing) {
			return nil
		}
	}
}

// probe sends the requests that are due. Their errors are in b.health. It writes only after a write has
// failed, so an origin that only reads needs no permission to write.
func (b *Bucket) probe(ctx context.Context) {
	if b.health.due(opList) {
		if _, err := b.page(ctx, probeKey, "", 1); err != nil {
			return
		}
	}
	if b.health.due(opGet) {
		if body, _, err := b.get(ctx, probeKey, 0, -1); err == nil {
			_ = body.Close()
		}
	}
	wrote := b.health.due(opPut) && b.putWhole(ctx, probeKey, strings.NewReader(probeKey), int64(len(probeKey))) == nil
	if wrote || b.health.due(opDelete) {
		_ = b.delete(ctx, probeKey)
	}
}

// Check tries all that weir does with a bucket, on a small object that it deletes again. It returns where the
// credentials are from. Afterwards Warnings says whether deleted objects stay in the bucket.
func (b *Bucket) Check(ctx context.Context) (credentials string, err error) {
	if _, err = b.checkObject(ctx); err == nil {
		err = b.sweep(ctx, time.Time{})
	}
	if b.Versioned() {
		b.checkRules(ctx)
	}
	return b.keys.current().from, err
}

// checkObject writes, reads and deletes an object, and returns its key.
func (b *Bucket) checkObject(ctx context.Context) (string, error) {
	key, data := probeKey+"-"+rand.Text(), []byte(rand.Text())
	if _, err := b.page(ctx, key, "", 1); err != nil {
		return "", b.failed("list", "", err)
	}
	if err := b.putWhole(ctx, key, bytes.NewReader(data), int64(len(data))); err != nil {
		return "", err
	}
	return key, errors.Join(b.checkRange(ctx, key, 3, data[3:9]), b.delete(blob.Patient(ctx), key))
}

func (b *Bucket) checkRange(ctx context.Context, key string, off int64, want []byte) error {
	body, _, err := b.get(ctx, key, off, int64(len(want)))
	if err != nil {
		return b.failed("read", key, err)
	}
	defer body.Close()
	got, err := io.ReadAll(body)
	if err == nil && !bytes.Equal(got, want) {
		return b.failed("read", key, errors.New("the server returns other bytes than it was sent"))
	}
	return err
}
