package token

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// An accepted token cannot break the SASL message, whose separators are control characters.
func FuzzToken(f *testing.F) {
	f.Add("eyJhbGciOiJub25lIn0.eyJleHAiOjE3OTgzNTg0MDB9.c2ln\n")
	f.Add("opaque\x01auth=other")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := issued{text: text}.checked()
		if err == nil && (got.text == "" || got.text != strings.TrimSpace(text) || strings.ContainsAny(got.text, "\x00\x01\n ")) {
			t.Errorf("got the token %q, want an error, or %q trimmed and without separators", got.text, text)
		}
	})
}

// A JWT is reused if it expires well in the future, and fetched again if it has expired.
func FuzzTokenExpiry(f *testing.F) {
	f.Add(`{"sub":"groupctl","exp":1798358400}`)
	f.Add(`{"exp":1.5e3}`)
	f.Add(`{"exp":4102444800}`)    // the year 2100
	f.Add(`{"exp":1798358400000}`) // milliseconds by mistake
	f.Add(`{"exp":9223372036854775807}`)
	f.Fuzz(func(t *testing.T, claims string) {
		synctest.Test(t, func(t *testing.T) {
			fetches := 0
			source := cached(func(context.Context) (issued, error) {
				fetches++
				return issued{text: "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"}, nil
			})
			for range 2 {
				if _, err := source(t.Context()); err != nil {
					t.Fatalf("got %v, want a token", err)
				}
				time.Sleep(time.Hour)
			}
			var decoded struct{ Exp float64 }
			if json.Unmarshal([]byte(claims), &decoded) != nil {
				decoded.Exp = 0
			}
			switch now := float64(time.Now().Unix()); {
			case decoded.Exp >= now && fetches != 1:
				t.Errorf("got %d fetches of a token that is still valid, want 1", fetches)
			case decoded.Exp <= now-time.Hour.Seconds() && fetches != 2:
				t.Errorf("got %d fetches of a token that has expired, want 2", fetches)
			}
		})
	})
}
