package blob

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Memory is a Store that ends with its process.
type Memory struct {
	mu      sync.Mutex // guards objects and puts
	objects map[string]object
	puts    int
}

type object struct {
	Info
	data []byte // never changed
}

// NewMemory returns an empty store.
func NewMemory() *Memory { return &Memory{objects: map[string]object{}} }

// Put implements [Store].
func (m *Memory) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := CheckCall(ctx, key, size); err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	data, err := io.ReadAll(&exactReader{ctx, r, size})
	if err != nil {
		return fmt.Errorf("store %s: %w", key, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.puts++
	m.objects[key] = object{Info{Key: key, Size: size, Modified: time.Now(), Tag: strconv.Itoa(m.puts)}, data}
	return nil
}

// Get implements [Store].
func (m *Memory) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	o, err := m.find(ctx, key, off)
	if err != nil {
		return nil, err
	}
	off, n = clip(o.Size, off, n)
	return io.NopCloser(&exactReader{ctx, bytes.NewReader(o.data[off:]), n}), nil
}

// Stat implements [Store].
func (m *Memory) Stat(ctx context.Context, key string) (Info, error) {
	o, err := m.find(ctx, key, 0)
	return o.Info, err
}

func (m *Memory) find(ctx context.Context, key string, off int64) (object, error) {
	if err := CheckCall(ctx, key, off); err != nil {
		return object{}, fmt.Errorf("read %s: %w", key, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	o, ok := m.objects[key]
	if !ok {
		return o, fmt.Errorf("read %s: %w", key, ErrNotFound)
	}
	return o, nil
}

// List implements [Store].
func (m *Memory) List(ctx context.Context, prefix, after string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		if err := ctx.Err(); err != nil {
			yield(Info{}, fmt.Errorf("list %s: %w", prefix, err))
			return
		}
		var found []Info
		m.mu.Lock()
		for key, o := range m.objects {
			if strings.HasPrefix(key, prefix) && key > after {
				found = append(found, o.Info)
			}
		}
		m.mu.Unlock()
		slices.SortFunc(found, byKey)
		for _, info := range found {
			if !yield(info, nil) {
				return
			}
		}
	}
}

func byKey(a, b Info) int { return strings.Compare(a.Key, b.Key) }

// Delete implements [Store].
func (m *Memory) Delete(ctx context.Context, key string) error {
	if err := CheckCall(ctx, key, 0); err != nil {
		return fmt.Errorf("delete %s: %w", key, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, key)
	return nil
}
