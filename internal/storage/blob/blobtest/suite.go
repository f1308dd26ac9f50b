package blobtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"weir/internal/storage/blob"
)

// Conform holds a store to what [blob.Store] promises. open returns an empty one.
func Conform(t *testing.T, open func(t *testing.T) blob.Store) {
	for name, test := range map[string]func(subject){
		"objects come back as they were stored":   roundTrips,
		"ranges are cut at the end":               ranges,
		"what is missing is not found":            missing,
		"an object is replaced and deleted":       replacing,
		"a failed put leaves the old object":      failedPuts,
		"large objects are whole or absent":       large,
		"lists are sorted by bytes":               lists,
		"a list's loop may delete":                deletingLoop,
		"bad keys are refused":                    badKeys,
		"calls end with their context":            cancelled,
		"concurrent calls see only whole objects": concurrent,
	} {
		t.Run(name, func(t *testing.T) { test(subject{t, open(t)}) })
	}
}

type subject struct {
	*testing.T
	store blob.Store
}

// Noise returns n bytes that depend on seed.
func Noise(seed byte, n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data) // it never fails
	return data
}

func (s subject) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s subject) is(err, want error) {
	s.Helper()
	if !errors.Is(err, want) {
		s.Errorf("got the error %v, want %v", err, want)
	}
}

// put hides all of the reader but Read.
func (s subject) put(key string, data []byte) {
	s.Helper()
	s.must(s.store.Put(s.Context(), key, iotest.HalfReader(bytes.NewReader(data)), int64(len(data))))
}

func (s subject) has(key string, off, n int64, want []byte) {
	s.Helper()
	body, err := s.store.Get(s.Context(), key, off, n)
	s.must(err)
	got, err := io.ReadAll(body)
	s.must(errors.Join(err, body.Close()))
	if !bytes.Equal(got, want) {
		s.Errorf("%s from %d, %d bytes: got %d bytes %.20q, want %d bytes %.20q", key, off, n, len(got), got, len(want), want)
	}
}

func (s subject) stat(key string) blob.Info {
	s.Helper()
	info, err := s.store.Stat(s.Context(), key)
	s.must(err)
	return info
}

func (s subject) lists(prefix, after string, want ...string) {
	s.Helper()
	var got []string
	for info, err := range s.store.List(s.Context(), prefix, after) {
		s.must(err)
		got = append(got, info.Key)
	}
	if !slices.Equal(got, want) {
		s.Errorf("prefix %q after %q: got %q, want %q", prefix, after, got, want)
	}
}

func roundTrips(s subject) {
	keys := []string{"empty", "one", "a/b/c/d.m4s", "with space/ü ß 日本.vtt", "signs/+%20&=?#@:;,'\"<>*~", "a/.hidden", strings.Repeat("x", 255)}
	for i, key := range keys {
		data := Noise(1, i*i*i*i)
		s.put(key, data)
		s.has(key, 0, -1, data)
		if info := s.stat(key); info.Key != key || info.Size != int64(len(data)) || info.Tag == "" || time.Since(info.Modified).Abs() > time.Hour {
			s.Errorf("%s of %d bytes: %+v", key, len(data), info)
		}
	}
	s.lists("", "", slices.Sorted(slices.Values(keys))...)
	for listed, err := range s.store.List(s.Context(), "", "") {
		s.must(err)
		if info := s.stat(listed.Key); info.Size != listed.Size || info.Tag != listed.Tag || info.Modified.Sub(listed.Modified).Abs() > time.Second {
			s.Errorf("listed as %+v, and is %+v", listed, info)
		}
	}
	longer := strings.NewReader("first second")
	s.must(s.store.Put(s.Context(), "first", longer, 5))
	s.has("first", 0, -1, []byte("first"))
	if longer.Len() != 7 {
		s.Errorf("Put has left %d bytes of its reader, want 7", longer.Len())
	}
}

func ranges(s subject) {
	s.put("digits", []byte("0123456789"))
	s.put("empty", nil)
	f := func(off, n int64, want string) {
		s.Helper()
		s.has("digits", off, n, []byte(want))
		s.has("empty", off, n, nil)
	}
	f(0, 1, "0")
	f(0, 0, "")
	f(3, 0, "")
	f(3, 4, "3456")
	f(3, -1, "3456789")
	f(9, 1, "9")
	f(8, 100, "89")
	f(8, math.MaxInt64, "89")
	f(10, -1, "")
	f(50, 5, "")
	if _, err := s.store.Get(s.Context(), "digits", -1, 1); err == nil {
		s.Error("a negative offset is accepted")
	}
}

func missing(s subject) {
	s.put("dir/object", []byte("x"))
	for _, key := range []string{"none", "no/such/dir", "dir", "dir/object/below"} {
		for _, n := range []int64{-1, 0, 1} {
			_, err := s.store.Get(s.Context(), key, 0, n)
			s.is(err, blob.ErrNotFound)
		}
		_, err := s.store.Stat(s.Context(), key)
		s.is(err, blob.ErrNotFound)
		s.must(s.store.Delete(s.Context(), key))
	}
	s.lists("", "", "dir/object")
}

func replacing(s subject) {
	s.put("a/b", []byte("the first"))
	first := s.stat("a/b")
	s.put("a/b", []byte("second"))
	s.has("a/b", 0, -1, []byte("second"))
	if second := s.stat("a/b"); second.Tag == first.Tag {
		s.Errorf("%+v has the tag of %+v", second, first)
	}
	s.must(s.store.Delete(s.Context(), "a/b"))
	_, err := s.store.Stat(s.Context(), "a/b")
	s.is(err, blob.ErrNotFound)
	s.lists("", "")
	s.put("a", []byte("its directory is gone"))
}

var errSource = errors.New("the source is broken")

func failedPuts(s subject) {
	s.put("old", []byte("old"))
	for _, key := range []string{"old", "new"} {
		s.is(s.store.Put(s.Context(), key, strings.NewReader("short"), 6), io.ErrUnexpectedEOF)
		s.is(s.store.Put(s.Context(), key, strings.NewReader(""), 6), io.ErrUnexpectedEOF)
		s.is(s.store.Put(s.Context(), key, io.MultiReader(strings.NewReader("half"), iotest.ErrReader(errSource)), 8), errSource)
		if s.store.Put(s.Context(), key, strings.NewReader("unknown"), -1) == nil {
			s.Error("a negative size is accepted")
		}
	}
	s.has("old", 0, -1, []byte("old"))
	s.lists("", "", "old")
}

func large(s subject) {
	const part = 8 << 20 // of an upload to S3
	data := bytes.Repeat(Noise(2, 1<<16+1), 130)
	s.is(s.store.Put(s.Context(), "large", bytes.NewReader(data[:part]), int64(len(data))), io.ErrUnexpectedEOF)
	s.lists("", "")
	s.put("large", data)
	s.has("large", 0, -1, data)
	s.has("large", part-5, 10, data[part-5:part+5])
	if info := s.stat("large"); info.Size != int64(len(data)) {
		s.Errorf("%+v, want %d bytes", info, len(data))
	}
}

func lists(s subject) {
	s.lists("", "")
	all := []string{"B", "a-b", "a.b/c", "a/b/c", "a/b/d", "a/b0", "a/c", "a0", "b", "é"}
	for _, key := range slices.Backward(all) {
		s.put(key, []byte(key))
	}
	for _, prefix := range []string{"", "a", "a/", "a/b", "a/b/", "a/b/c", "a/b/c/", "c", "no/dir/"} {
		for _, after := range []string{"", "a", "a/", "a/b/c", "a/bb", "z"} {
			s.lists(prefix, after, slices.DeleteFunc(slices.Clone(all), func(key string) bool {
				return !strings.HasPrefix(key, prefix) || key <= after
			})...)
		}
	}
	for range s.store.List(s.Context(), "a/", "") {
		break // an iterator that goes on panics
	}
}

func deletingLoop(s subject) {
	for i := range 6 {
		s.put(fmt.Sprintf("old/%d/%d", i/2, i), nil)
	}
	for info, err := range s.store.List(s.Context(), "old/", "") {
		s.must(err)
		s.must(s.store.Delete(s.Context(), info.Key))
	}
	s.lists("", "")
}

func badKeys(s subject) {
	for _, key := range []string{"", ".", "..", "../a", "a/../b", "/a", "a/", "a//b", ".a", `a\b`, "a\nb", "a\x00", "\xff",
		strings.Repeat("x", 256), strings.Repeat("x/", 400) + "x"} {
		s.is(s.store.Put(s.Context(), key, strings.NewReader("x"), 1), blob.ErrBadKey)
		_, err := s.store.Get(s.Context(), key, 0, -1)
		s.is(err, blob.ErrBadKey)
		_, err = s.store.Stat(s.Context(), key)
		s.is(err, blob.ErrBadKey)
		s.is(s.store.Delete(s.Context(), key), blob.ErrBadKey)
	}
	s.lists("", "")
	s.lists("../", "")
}

func cancelled(s subject) {
	s.put("a", []byte("old"))
	ctx, cancel := context.WithCancel(s.Context())
	body, err := s.store.Get(ctx, "a", 0, -1)
	s.must(err)
	defer body.Close()
	cancel()
	_, err = io.ReadAll(body)
	s.is(err, context.Canceled)
	s.is(s.store.Put(ctx, "a", strings.NewReader("new"), 3), context.Canceled)
	_, err = s.store.Get(ctx, "a", 0, -1)
	s.is(err, context.Canceled)
	_, err = s.store.Stat(ctx, "a")
	s.is(err, context.Canceled)
	s.is(s.store.Delete(ctx, "a"), context.Canceled)
	err = nil
	for _, err = range s.store.List(ctx, "", "") {
	}
	s.is(err, context.Canceled)
	s.has("a", 0, -1, []byte("old"))
}

func concurrent(s subject) {
	const size = 50_000
	ctx := s.Context()
	const shared = "dir/shared" // it keeps the directory: versitygw fails puts while it removes theirs
	s.put(shared, make([]byte, size))
	var all sync.WaitGroup
	for i := range byte(4) {
		all.Go(func() {
			own, data := fmt.Sprintf("dir/%d", i), bytes.Repeat([]byte{i}, size)
			for range 8 {
				err := errors.Join(s.store.Put(ctx, shared, bytes.NewReader(data), size), s.store.Put(ctx, own, bytes.NewReader(data), size))
				mine, errMine := blob.ReadAll(ctx, s.store, own, size)
				got, errShared := blob.ReadAll(ctx, s.store, shared, size)
				if err = errors.Join(err, errMine, errShared, s.store.Delete(ctx, own)); err != nil {
					s.Error(err)
					return
				}
				if !bytes.Equal(mine, data) || len(got) != size || bytes.Count(got, got[:1]) != size {
					s.Errorf("read a mixture of objects: %d and %d bytes", len(mine), len(got))
				}
			}
		})
	}
	all.Wait()
	s.lists("", "", shared)
}
