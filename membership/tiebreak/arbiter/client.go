package arbiter

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/quorate/quorate/membership/tiebreak"
)

// Client is the store at an arbiter.
type Client struct {
	url  string
	http *http.Client
}

// NewClient returns the client for the arbiter at HOST:PORT that has given the token.
func NewClient(address, tokenText string) (*Client, error) {
	t, err := parseToken(tokenText)
	if err != nil {
		return nil, err
	}
	own, err := certificate(t.key, t.name)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own},
		InsecureSkipVerify: true, // the key is compared instead of a chain
		VerifyConnection: func(c tls.ConnectionState) error {
			if !t.arbiter.Equal(c.PeerCertificates[0].PublicKey) {
				return errors.New("it has another key than the arbiter that gave the token")
			}
			return nil
		}}
	// A connection from before a split may be dead without a sign, and would use up the time of the claim.
	return &Client{url: "https://" + address + claimPath, http: &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}}, nil
}

// Claim implements tiebreak.Store.
func (c *Client) Claim(ctx context.Context, key tiebreak.Key, holder string) (string, error) {
	if err := tiebreak.Check(key, holder); err != nil {
		return "", err
	}
	body, err := json.Marshal(request{key, holder})
	if err != nil {
		return "", err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	answer, err := c.http.Do(req)
	if u, is := errors.AsType[*url.Error](err); is {
		err = u.Err
	}
	if err != nil {
		return "", fmt.Errorf("the arbiter cannot be reached: %w", err)
	}
	defer func() { _ = answer.Body.Close() }()
	var r reply
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxMessage)).Decode(&r); err != nil {
		return "", fmt.Errorf("read the answer of the arbiter (%s): %w", answer.Status, err)
	}
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the arbiter refuses: %s", r.Error)
	}
	return r.Holder, nil
}

// Probe implements tiebreak.Store. The arbiter writes its file before each answer, so a read tries its disk too.
func (c *Client) Probe(ctx context.Context, cluster string) error {
	_, err := c.Claim(ctx, tiebreak.Key{Cluster: cluster, Trial: true}, "")
	return err
}
