package s3

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/lifecycle"
)

// rulesEvery is how often the lifecycle rules of a versioned bucket are read.
const rulesEvery = 5 * time.Minute

// checkRules finds out whether a lifecycle rule deletes the versions that a DELETE has hidden. Backblaze B2 keeps
// versions in every bucket, so a rule is the only remedy there. Rules that cannot be read count as none.
func (b *Bucket) checkRules(ctx context.Context) {
	rules, err := b.client.GetBucketLifecycle(ctx, b.name)
	if ctx.Err() != nil {
		return
	}
	hoards := err != nil || !slices.ContainsFunc(rules.Rules, b.deletesHidden)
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
