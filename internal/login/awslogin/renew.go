package awslogin

import (
	"context"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// expiryWindow is how long before their end credentials are renewed. The SDK uses the same time for
// the credentials of a container.
const expiryWindow = 5 * time.Minute

// renewing keeps credentials that are about to end out of tokens.
//
// MSK's signer writes 15 minutes into each token, and does not look at the end of the credentials. The
// broker ends the session with them, and refuses a login shortly before as "Session too short". The
// SDK's cache renews those of an assumed role or a web identity only after their end.
type renewing struct{ aws.CredentialsProvider }

func (r renewing) Retrieve(ctx context.Context) (aws.Credentials, error) {
	current, err := r.CredentialsProvider.Retrieve(ctx)
	cache, cached := r.CredentialsProvider.(*aws.CredentialsCache)
	if err != nil || !cached || !current.CanExpire || time.Until(current.Expires) > expiryWindow {
		return current, err
	}
	cache.Invalidate()
	if fresh, err := cache.Retrieve(ctx); err == nil {
		return fresh, nil
	}
	return current, nil // the broker may still accept them
}
