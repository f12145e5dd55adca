// Package bucket keeps the claims of a tie-breaker in an S3 bucket: one object each, written with "If-None-Match: *".
//
// AWS's SDK signs the requests, and net/http sends them. So nothing looks for endpoints or credentials by itself: all requests go to
// the configured address.
package bucket

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/quorate/quorate/membership/tiebreak"
)

const (
	maxAnswer = 16 << 10
	// retryPause is the time before a request is repeated that met another one, or a busy server.
	retryPause = 25 * time.Millisecond
	tries      = 6
	// readPause is the time between reads of a claim whose write has no answer yet.
	readPause = 200 * time.Millisecond
)

// ErrUnconditional says that the server overwrites objects although it is asked not to.
var ErrUnconditional = errors.New("the server ignores the condition If-None-Match, so both nodes could win: it cannot be a tie-breaker")

// Store is a bucket.
type Store struct {
	address, region string
	node            string
	credentials     aws.Credentials
	signer          *v4.Signer
	client          *http.Client
}

// New returns the store for valid settings and their secret, which is ACCESS_KEY:SECRET_KEY. Each node probes with an object of its own,
// so that probes do not wait for each other.
func New(s *tiebreak.Settings, secret, node string) (*Store, error) {
	keys := strings.TrimSpace(secret)
	id, key, _ := strings.Cut(keys, ":")
	if id == "" || key == "" || strings.ContainsFunc(keys, func(r rune) bool { return r <= ' ' }) {
		return nil, errors.New("the secret of a bucket must be of the form ACCESS_KEY:SECRET_KEY")
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.CA != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(s.CA)) {
			return nil, errors.New("the authorities of the bucket hold no certificate that can be read")
		}
	}
	return &Store{node: node, address: strings.TrimSuffix(s.Address, "/"), region: cmp.Or(s.Region, "us-east-1"),
		credentials: aws.Credentials{AccessKeyID: id, SecretAccessKey: key},
		signer:      v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true }),
		// A connection from before a split may be dead without a sign, and would use up the time of the claim.
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}, nil
}

// folder has the objects of a cluster. Digests keep all names free of characters that servers treat differently.
func folder(cluster string) string { return "/quorate-" + digest(cluster)[:32] }

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// Claim implements tiebreak.Store.
func (s *Store) Claim(ctx context.Context, key tiebreak.Key, holder string) (string, error) {
	if err := tiebreak.Check(key, holder); err != nil {
		return "", err
	}
	area := "claims"
	if key.Trial {
		area = "tests"
	}
	object := fmt.Sprintf("%s/%s/%020d-%s", folder(key.Cluster), area, key.Round, digest(key.Lineage)[:32])
	if holder == "" {
		return s.read(ctx, key, object)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type outcome struct {
		holder string
		err    error
	}
	done := make(chan outcome, 2)
	go func() {
		stands, err := s.write(ctx, key, object, holder)
		done <- outcome{stands, err}
	}()
	// Some servers let the loser of a race wait a second for a lock. An object that exists is the answer already.
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(readPause):
			}
			if stands, err := s.read(ctx, key, object); err == nil && stands != "" {
				done <- outcome{holder: stands}
				return
			}
		}
	}()
	first := <-done
	return first.holder, first.err
}

// write creates the object of a claim unless it exists, and returns its holder.
func (s *Store) write(ctx context.Context, key tiebreak.Key, object, holder string) (string, error) {
	if created, err := s.create(ctx, object, holder); err != nil {
		return "", err
	} else if created {
		return holder, nil
	}
	stands, err := s.read(ctx, key, object)
	if err == nil && stands == "" {
		err = errors.New("the bucket refuses to write a claim, and then does not have it")
	}
	return stands, err
}

// read returns the holder in the object of a claim; "" = there is none.
func (s *Store) read(ctx context.Context, key tiebreak.Key, object string) (string, error) {
	r, err := s.do(ctx, http.MethodGet, object, "")
	switch {
	case err != nil:
		return "", err
	case r.status == http.StatusNotFound && r.code() == "NoSuchKey":
		return "", nil
	case r.status != http.StatusOK:
		return "", r.failure()
	case r.body == "" || tiebreak.Check(key, r.body) != nil:
		return "", fmt.Errorf("the object %s is no claim: does the address lead to a bucket?", object)
	}
	return r.body, nil
}

// Probe implements tiebreak.Store. It writes to an object that exists, and expects the refusal. That proves both the right to write
// and that the condition is honoured, and stores nothing new.
func (s *Store) Probe(ctx context.Context, cluster string) error {
	for range 2 {
		if created, err := s.create(ctx, folder(cluster)+"/probes/"+digest(s.node)[:32], "probe"); err != nil || !created {
			return err
		}
	}
	return ErrUnconditional
}

// create writes an object unless it exists.
func (s *Store) create(ctx context.Context, object, content string) (created bool, err error) {
	r, err := s.do(ctx, http.MethodPut, object, content)
	if err != nil {
		return false, err
	}
	if r.status != http.StatusOK && r.status != http.StatusPreconditionFailed {
		return false, r.failure()
	}
	return r.status == http.StatusOK, nil
}

// response is an answer of the server.
type response struct {
	status int
	body   string
}

// code is the name of the error in the answer; "" = there is none.
func (r response) code() string {
	var e struct{ Code string }
	if xml.Unmarshal([]byte(r.body), &e) != nil || len(e.Code) > 64 {
		return ""
	}
	return e.Code
}

// failure describes an answer that was not expected. The server's own text is left out, since it may repeat the request.
func (r response) failure() error {
	text := fmt.Sprintf("the bucket answers %d %s", r.status, http.StatusText(r.status))
	code := r.code()
	if code != "" {
		text += fmt.Sprintf(" (%q)", code)
	}
	switch {
	case code == "RequestTimeTooSkewed":
		text += ": set the clock of this node"
	case r.status == http.StatusForbidden:
		text += ": check the keys, and that they allow s3:PutObject, s3:GetObject and s3:ListBucket"
	case r.status/100 == 3 || code == "AuthorizationHeaderMalformed":
		text += ": check the address and the region"
	case r.status == http.StatusNotImplemented:
		text += ": it has no conditional writes"
	}
	return errors.New(text)
}

// do makes a request. It repeats one that met a concurrent write (409) or a busy server, as S3's manual asks.
func (s *Store) do(ctx context.Context, method, object, content string) (response, error) {
	for try := 1; ; try++ {
		r, err := s.send(ctx, method, object, content)
		again := r.status == http.StatusConflict || r.status == http.StatusInternalServerError || r.status == http.StatusServiceUnavailable
		if err != nil || !again || try == tries {
			return r, err
		}
		select {
		case <-ctx.Done():
			return r, nil
		case <-time.After(time.Duration(try) * retryPause):
		}
	}
}

func (s *Store) send(ctx context.Context, method, object, content string) (response, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.address+object, strings.NewReader(content))
	if err != nil {
		return response{}, err
	}
	if method == http.MethodPut {
		req.Header.Set("If-None-Match", "*")
	}
	req.Header.Set("X-Amz-Content-Sha256", digest(content))
	if err := s.signer.SignHTTP(ctx, s.credentials, req, digest(content), "s3", s.region, time.Now()); err != nil {
		return response{}, fmt.Errorf("sign a request to the bucket: %w", err)
	}
	answer, err := s.client.Do(req)
	if u, is := errors.AsType[*url.Error](err); is {
		err = u.Err // without the long name of the object
	}
	if err != nil {
		return response{}, fmt.Errorf("the bucket does not answer: %w", err)
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return response{}, fmt.Errorf("read the answer of the bucket: %w", err)
	}
	return response{answer.StatusCode, string(body)}, nil
}
