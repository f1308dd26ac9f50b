package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"weir/internal/storage/blob"
)

// rulesEvery is how often the lifecycle rules of a versioned bucket are read.
const rulesEvery = 5 * time.Minute

// hasRule reports whether a lifecycle rule deletes the versions that a DELETE has hidden. Backblaze B2 keeps versions in
// every bucket. Rules that cannot be read count as none.
func (b *Bucket) hasRule(ctx context.Context) bool {
	rules, err := b.client.GetBucketLifecycle(ctx, b.name)
	return err == nil && slices.ContainsFunc(rules.Rules, b.deletesHidden)
}

// checkRules notes whether hidden versions stay for ever.
func (b *Bucket) checkRules(ctx context.Context) {
	hoards := !b.hasRule(ctx)
	if ctx.Err() != nil {
		return
	}
	was := b.hoards.Swap(hoards)
	if hoards && !was {
		b.log.Warn("deleted objects stay in the bucket", "error", b.hoardingWarning())
	}
}

// deletesHidden reports whether a rule deletes all hidden versions of weir's objects.
func (b *Bucket) deletesHidden(r lifecycle.Rule) bool {
	prefix := r.Prefix + r.RuleFilter.Prefix // a rule has one of them
	r.RuleFilter.Prefix = ""
	expiry := r.NoncurrentVersionExpiration
	return r.Status == "Enabled" && expiry.NoncurrentDays > 0 && expiry.NewerNoncurrentVersions == 0 &&
		strings.HasPrefix(b.prefix, prefix) && r.RuleFilter.IsNull()
}

func (b *Bucket) hoardingWarning() string {
	return fmt.Sprintf("the bucket %s (store.s3) has versioning, so what weir deletes only gets a delete marker and is still billed: "+
		"add a lifecycle rule that deletes noncurrent versions after a day; if there is one, allow s3:GetLifecycleConfiguration", b.name)
}

// Limits of one purge. The next one goes on.
const (
	maxVersions = 100_000 // that are listed
	maxKept     = 10      // objects whose versions cannot be deleted
)

// Versioned reports whether the server has been seen to keep a version of what was deleted.
func (b *Bucket) Versioned() bool { return b.transport.versioned.Load() }

// Purge deletes all versions and delete markers of deleted objects below a prefix: of those whose keys choose returns. That gets
// them all, sorted, each with the size of its largest version. An error says that versions stay, and that no lifecycle rule
// deletes them.
func (b *Bucket) Purge(ctx context.Context, prefix string, choose func(deleted []blob.Info) iter.Seq[string]) error {
	err := b.purge(blob.Patient(ctx), prefix, choose)
	if err == nil || b.hasRule(ctx) {
		return nil
	}
	return fmt.Errorf("%w; or add a lifecycle rule that deletes noncurrent versions, and allow s3:GetLifecycleConfiguration", err)
}

func (b *Bucket) purge(ctx context.Context, prefix string, choose func([]blob.Info) iter.Seq[string]) (first error) {
	versions, err := b.listVersions(ctx, prefix)
	if err != nil && !b.Versioned() { // some servers know no versions, and a key needs no permission for what there is not
		return nil
	} else if err != nil {
		return err
	}
	hides := func(v version) bool { return v.hides }
	var deleted []blob.Info
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		if all := versions[name]; slices.ContainsFunc(all, hides) {
			largest := slices.MaxFunc(all, func(a, b version) int { return cmp.Compare(a.size, b.size) })
			deleted = append(deleted, blob.Info{Key: strings.TrimPrefix(name, b.prefix), Size: largest.size})
		}
	}
	kept := 0
	for key := range choose(deleted) {
		// The marker goes last, or a version that cannot be deleted would be the object again.
		all := versions[b.prefix+key]
		marker := slices.IndexFunc(all, hides)
		if marker < 0 || kept == maxKept {
			continue
		}
		if err := b.deleteVersions(ctx, b.prefix+key, slices.Concat(all[:marker], all[marker+1:], all[marker:marker+1])); err != nil {
			first = cmp.Or(first, err)
			kept++
		}
	}
	return first
}

// A version is one of an object, or a delete marker.
type version struct {
	id    string
	size  int64
	hides bool // it is a delete marker, and the latest
}

// listVersions returns the versions below a prefix, by the names of their objects in the bucket.
func (b *Bucket) listVersions(ctx context.Context, prefix string) (all map[string][]version, err error) {
	o := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, WithVersions: true}
	err = b.call(ctx, opVersions, func() error {
		all = map[string][]version{}
		listed := 0
		for v := range b.client.ListObjectsIter(ctx, b.name, o) {
			if v.Err != nil {
				return v.Err
			}
			if listed == maxVersions {
				delete(all, v.Key) // it has more
				return nil
			}
			listed++
			if strings.HasPrefix(v.Key, o.Prefix) {
				all[v.Key] = append(all[v.Key], version{cmp.Or(v.VersionID, "null"), v.Size, v.IsDeleteMarker && v.IsLatest})
			}
		}
		return ctx.Err()
	})
	return all, err
}

func (b *Bucket) deleteVersions(ctx context.Context, name string, all []version) error {
	for _, v := range all {
		err := b.call(ctx, opPurge, func() error {
			err := b.client.RemoveObject(ctx, b.name, name, minio.RemoveObjectOptions{VersionID: v.id})
			if minio.ToErrorResponse(err).Code == minio.NoSuchVersion {
				return nil
			}
			return err
		})
		if err != nil && !errors.Is(err, blob.ErrNotFound) {
			return err
		}
	}
	return nil
}

// CheckPurge is [Bucket.Check] for a bucket that is purged. kept is the error of [Bucket.Purge].
func (b *Bucket) CheckPurge(ctx context.Context) (credentials string, kept, err error) {
	key, err := b.checkObject(ctx)
	if err != nil {
		return "", nil, err
	}
	own := func([]blob.Info) iter.Seq[string] { return slices.Values([]string{key}) }
	return b.keys.current().from, b.Purge(ctx, key, own), nil
}
