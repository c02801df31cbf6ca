package kafka

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/reach"
)

// tokenTimeout is below requestTimeout, so that the error of a request names the token.
const tokenTimeout = 8 * time.Second

var errNoToken = errors.New("no token")

func bearer(token func(context.Context) (string, error), extensions map[string]string) sasl.Mechanism {
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
		defer cancel()
		text, err := token(ctx)
		if err == nil && text == "" {
			err = errors.New("it is empty")
		}
		if err != nil { // all topics are affected, so a relay must pause
			return oauth.Auth{}, fmt.Errorf("%w: %w: %w", transport.ErrUnavailable, errNoToken, err)
		}
		return oauth.Auth{Token: text, Extensions: extensions}, nil
	})
}

type token struct {
	text    string
	expires time.Time // zero if unknown
}

// fetchToken gets a token for client credentials.
func (a *SASLSettings) fetchToken(ctx context.Context) (token, error) {
	client := clientcredentials.Config{ClientID: a.User, ClientSecret: a.Password.Reveal(), TokenURL: a.TokenURL, Scopes: a.Scopes}
	got, err := client.Token(ctx)
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text has the whole answer, which may repeat the secret
		err := fmt.Errorf("token_url responded with status %d and error %.40q", refused.Response.StatusCode, refused.ErrorCode)
		if refused.Response.StatusCode >= http.StatusInternalServerError {
			err = reach.Mark(err)
		}
		return token{}, err
	}
	if err != nil {
		return token{}, fmt.Errorf("token_url: %w", err)
	}
	return token{got.AccessToken, got.Expiry}, nil
}

// tokenCache shares a token between connections for the first half of its life. In the second half
// it uses the token only if it gets no new one. The cache of package oauth2 does not fit: it takes
// no context, and keeps a token with an unknown expiry forever.
type tokenCache struct {
	fetch func(context.Context) (token, error)

	lock  chan struct{}
	last  token
	renew time.Time
}

func newTokenCache(fetch func(context.Context) (token, error)) *tokenCache {
	return &tokenCache{fetch: fetch, lock: make(chan struct{}, 1)}
}

func (c *tokenCache) get(ctx context.Context) (string, error) {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if time.Now().Before(c.renew) {
		return c.last.text, nil
	}
	fresh, err := c.fetch(ctx)
	if err == nil {
		c.last = fresh
	} else if !time.Now().Before(c.last.expires) {
		return "", err
	}
	c.renew = time.Now().Add(time.Until(c.last.expires) / 2)
	return c.last.text, nil
}
