package fetch

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
)

// maxBody bounds an answer. Consul stores values of 512 KiB at most.
const maxBody = 1 << 20

// statusError is an answer other than 200.
type statusError int

func (e statusError) Error() string {
	means := map[statusError]string{403: ": the token is missing, has expired or does not allow it", 404: ": there is no such secret", 503: ": it is sealed or has no leader"}
	return fmt.Sprintf("the server answers %d %s%s", int(e), http.StatusText(int(e)), means[e])
}

// vault reads a field from a key-value engine of either version. The path is that of "vault kv get", whose requests
// "vault kv get -output-curl-string" shows: the server is asked first where the engine is mounted, and which version it has.
func (r *Request) vault(ctx context.Context) (string, error) {
	if r.Key == "" {
		return "", errors.New("the field is missing: ref:vault:PATH#FIELD")
	}
	var mount struct {
		Data struct {
			Path, Type string
			Options    struct{ Version string }
		}
	}
	body, err := r.get(ctx, "sys/internal/ui/mounts/"+r.Name, "")
	if err != nil && !errors.Is(err, statusError(http.StatusNotFound)) {
		return "", err
	}
	_ = json.Unmarshal(body, &mount) // a server that does not say has the path as it is written
	path, m := r.Name, &mount.Data
	if m.Type != "" && m.Type != "kv" && m.Type != "generic" {
		return "", errors.New("the path is in no key-value engine: others make new credentials each time they are read")
	}
	if rest, ok := strings.CutPrefix(path, m.Path); ok && m.Options.Version == "2" {
		path = m.Path + "data/" + strings.TrimPrefix(rest, "data/")
	}
	if body, err = r.get(ctx, path, ""); err != nil {
		return "", err
	}
	if m.Options.Version == "2" || m.Type == "" && strings.Contains(path, "/data/") {
		return field(body, "data", "data", r.Key)
	}
	return field(body, "data", r.Key)
}

// consul reads a key as it is stored, or a field of one that holds JSON.
func (r *Request) consul(ctx context.Context) (string, error) {
	body, err := r.get(ctx, "kv/"+r.Name, "raw")
	if err != nil || r.Key == "" {
		return string(body), err
	}
	return field(body, r.Key)
}

// field finds a text or number in nested objects.
func field(body []byte, names ...string) (string, error) {
	for _, name := range names {
		var object map[string]json.RawMessage
		if json.Unmarshal(body, &object) != nil || object[name] == nil {
			return "", fmt.Errorf("it has no field %q", name)
		}
		body = object[name]
	}
	var text string
	if json.Unmarshal(body, &text) != nil {
		return string(body), nil
	}
	return text, nil
}

// redirected returns where a standby node of Vault sends a request: to the active one, with 307. The token goes there, too,
// so it must be as well protected as on the first way. nil = the answer is not to be followed.
func (r *Request) redirected(resp *http.Response) *url.URL {
	to, err := resp.Location()
	if r.Kind != "vault" || resp.StatusCode != http.StatusTemporaryRedirect || err != nil {
		return nil
	}
	address, err := netip.ParseAddr(to.Hostname())
	local := to.Hostname() == "localhost" || err == nil && address.IsLoopback()
	if to.Scheme == "https" || to.Scheme == resp.Request.URL.Scheme && local {
		return to
	}
	return nil
}

// get asks for a path below /v1. It uses no proxy, and follows one redirection at most.
func (r *Request) get(ctx context.Context, path, query string) ([]byte, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if r.CA != "" {
		pem, err := os.ReadFile(r.CA)
		if err != nil {
			return nil, err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate", r.CA)
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(r.Address, "/")+(&url.URL{Path: "/v1/" + path, RawQuery: query}).String(), nil)
	if err != nil {
		return nil, err
	}
	for name, value := range map[string]string{"Token": r.Token, "Namespace": r.Namespace, "Request": "true"} {
		if value != "" {
			req.Header.Set("X-"+r.Kind+"-"+name, value)
		}
	}
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	resp, err := transport.RoundTrip(req)
	if err == nil {
		if to := r.redirected(resp); to != nil {
			_ = resp.Body.Close() // nothing of it is needed
			req = req.Clone(ctx)
			req.URL, req.Host = to, to.Host
			resp, err = transport.RoundTrip(req)
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("%s gave no answer within %v", r.Address, Timeout)
	} else if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, statusError(resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBody+1))
	if len(body) > maxBody {
		return nil, fmt.Errorf("the answer has more than %d bytes", maxBody)
	}
	return body, err
}
