// Package token obtains tokens for SASL OAUTHBEARER. Errors never contain a token or a secret.
package token

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"time"
)

// Source returns a token for one authentication. It is safe for concurrent use.
type Source func(context.Context) (string, error)

// issued is a token and its expiry, which is zero if unknown.
type issued struct {
	text    string
	expires time.Time
}

// unknownLifetime is how long a token without an expiry is used.
const unknownLifetime = time.Minute

// latestExpiry, in Unix seconds, keeps the expiry of a token that never expires from overflowing.
const latestExpiry = 1 << 40

// cached fetches a new token after four fifths of the last one's lifetime, as Kafka's clients do. If that
// fails, it uses the last token until it expires.
func cached(fetch func(context.Context) (issued, error)) Source {
	turn := make(chan struct{}, 1)
	var last issued
	var renewal time.Time
	return func(ctx context.Context) (string, error) {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return "", ctx.Err()
		}
		now := time.Now()
		if now.Before(renewal) {
			return last.text, nil
		}
		next, err := fetch(ctx)
		if err == nil {
			next, err = next.checked()
		}
		if err != nil {
			if now.Before(last.expires) {
				return last.text, nil
			}
			return "", err
		}
		if next.expires.IsZero() {
			next.expires = now.Add(unknownLifetime)
		}
		last, renewal = next, now.Add(next.expires.Sub(now)/5*4)
		return last.text, nil
	}
}

var (
	errEmpty   = errors.New("it contains no token")
	errNoToken = errors.New("it contains more than a token; a token has no spaces or line breaks")
)

// checked rejects text that cannot be a token, and reads the expiry of a JWT.
func (i issued) checked() (issued, error) {
	i.text = strings.TrimSpace(i.text)
	switch {
	case i.text == "":
		return i, errEmpty
	case strings.ContainsFunc(i.text, func(r rune) bool { return r <= ' ' || r > '~' }):
		return i, errNoToken
	}
	if !i.expires.IsZero() {
		return i, nil
	}
	parts := strings.Split(i.text, ".")
	if len(parts) != 3 {
		return i, nil
	}
	claims, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	if err != nil {
		return i, nil
	}
	var expiry struct {
		Seconds float64 `json:"exp"`
	}
	if json.Unmarshal(claims, &expiry) == nil && expiry.Seconds > 0 {
		i.expires = time.UnixMilli(int64(min(expiry.Seconds, latestExpiry) * 1000))
	}
	return i, nil
}
