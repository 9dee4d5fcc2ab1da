package mskiam

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"golang.org/x/sync/singleflight"

	"github.com/coordsvc/coordsvc/internal/brokerauth/outage"
)

const (
	// maxMargin is how long before their expiry credentials are normally replaced. MSK ends a session when its credentials
	// expire by AWS's clock, and our clock may be as much as five minutes slow before MSK refuses a signature.
	maxMargin = 5 * time.Minute
	// minMargin is the least margin for short-lived credentials. Each re-authentication with the same credentials gets a
	// shorter session, until MSK refuses it as too short.
	minMargin = time.Minute
	// minLifetime is how long credentials must still last to be used at all. A broker's refusal is a final error, so it is
	// better to report an outage, which callers retry.
	minLifetime = 5 * time.Second
	// renewalWait is how long a login waits for new credentials if the old ones still work.
	renewalWait = time.Second
)

// A cache holds the credentials that all connections share, and decides when to renew them. The SDK's cache can't do
// this, because it may keep credentials until they expire or longer, and may hide why it couldn't renew them.
type cache struct {
	source   *source
	provider aws.CredentialsProvider
	held     atomic.Pointer[aws.Credentials] // never nil; has no keys until the provider has returned some
	margin   atomic.Int64                    // how long before their expiry the held credentials are replaced
	renewals singleflight.Group
}

func newCache(s *source, provider aws.CredentialsProvider) *cache {
	c := &cache{source: s, provider: provider}
	c.held.Store(&aws.Credentials{})
	c.margin.Store(int64(maxMargin))
	return c
}

// isDue reports whether it is time to replace the credentials.
func (c *cache) isDue(credentials aws.Credentials) bool {
	return !lasts(credentials, time.Duration(c.margin.Load()))
}

// Retrieve returns credentials that last at least minLifetime. It tries to renew those that expire soon, and
// returns the old ones if that fails or is slow.
func (c *cache) Retrieve(ctx context.Context) (aws.Credentials, error) {
	held := *c.held.Load()
	if !c.isDue(held) {
		return held, nil
	}

	renewed := c.renewals.DoChan("", func() (any, error) {
		return nil, c.renew(context.WithoutCancel(ctx)) // other logins may wait for the same renewal
	})
	var tooSlow <-chan time.Time
	if lasts(held, renewalWait+minLifetime) {
		tooSlow = time.After(renewalWait)
	}

	select {
	case <-tooSlow:
		return held, nil
	case <-ctx.Done():
		return aws.Credentials{}, c.source.explainFailure(ctx.Err())
	case result := <-renewed:
		held = *c.held.Load()
		if result.Err != nil && !lasts(held, minLifetime) {
			return aws.Credentials{}, result.Err
		}
		return held, nil
	}
}

// renew asks the provider for new credentials. During the backoff after an attempt that brought none, it returns that
// attempt's error instead.
func (c *cache) renew(ctx context.Context) error {
	old := *c.held.Load()
	if !c.isDue(old) {
		return nil // another login has just renewed them
	}
	backoff := &c.source.backoff
	if err := backoff.Err(); err != nil {
		return err
	}

	fresh, err := retrieveUncached(ctx, c.provider)
	if err != nil {
		return c.renewalFailed(old, err)
	}
	expiry := fresh.Expires.UTC().Format(time.RFC3339)
	if fresh.Expired() {
		err = fmt.Errorf("the AWS credentials expired at %s; renew them at their source: %s", expiry, fresh.Source)
		return c.keepUsing(old, err)
	}

	// Short-lived credentials would be due again at once, so use them for half of their life. We can only tell their
	// lifetime if they are newer than the ones that we had.
	if old.HasKeys() && fresh.Expires.After(old.Expires) {
		half := time.Until(fresh.Expires) / 2
		c.margin.Store(int64(min(max(half, minMargin), maxMargin)))
	}
	c.held.Store(&fresh)

	// A source with a cache of its own may return the same credentials until they expire, so don't ask it for each login.
	stillExpiring := old.HasKeys() && c.isDue(fresh)
	if stillExpiring || !lasts(fresh, minLifetime) {
		err = fmt.Errorf("the source of the AWS credentials (%s) %w: its newest ones expire at %s", fresh.Source, ErrOutage, expiry)
		return backoff.Fail(err, 0)
	}
	backoff.Reset()
	return nil
}

// renewalFailed explains the provider's error, and starts the backoff if the error means an outage.
func (c *cache) renewalFailed(old aws.Credentials, err error) error {
	// isOutage can't know that this machine does have an EC2 metadata service.
	metadataServiceIsDown := old.Source == ec2rolecreds.ProviderName && outage.InNetwork(err)
	if !isOutage(err) && !metadataServiceIsDown {
		return c.keepUsing(old, explain(err, c.source.route()))
	}
	return c.source.backoff.Fail(c.source.explainOutage(err), retryAfter(err))
}

// keepUsing handles a failed renewal that is not an outage, and returns err. If the old credentials still work, no login
// will report err, so keepUsing logs it and starts the backoff.
func (c *cache) keepUsing(old aws.Credentials, err error) error {
	if !lasts(old, minLifetime) {
		return err
	}
	c.source.logger.Warn("cannot renew the AWS credentials; the old ones stay in use until they expire", "error", err)
	return c.source.backoff.Fail(err, 0)
}

// lasts reports whether the credentials are still valid after d.
func lasts(credentials aws.Credentials, d time.Duration) bool {
	if !credentials.HasKeys() {
		return false
	}
	return !credentials.CanExpire || time.Until(credentials.Expires) > d
}

// retrieveUncached empties the SDK's cache first, so that it returns the source's own credentials or error.
func retrieveUncached(ctx context.Context, provider aws.CredentialsProvider) (aws.Credentials, error) {
	if cached, ok := provider.(*aws.CredentialsCache); ok {
		cached.Invalidate()
	}
	return provider.Retrieve(ctx)
}

// avoidExpiredSource keeps an STS client from assuming a role with expired credentials. The SDK's cache returns those if
// their source is down, and STS would refuse them, so the outage would look like a wrong trust policy.
func avoidExpiredSource(o *sts.Options) {
	cached, ok := o.Credentials.(*aws.CredentialsCache)
	if !ok {
		return
	}
	o.Credentials = aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		credentials, err := cached.Retrieve(ctx)
		if err != nil || lasts(credentials, minLifetime) {
			return credentials, err
		}
		return retrieveUncached(ctx, cached)
	})
}
