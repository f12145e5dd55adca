package tiebreak

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Kind says what keeps the claims.
type Kind string

// Kinds of tie-breakers.
const (
	Arbiter Kind = "arbiter"
	S3      Kind = "s3"
	Disk    Kind = "disk"
	// None is how a definition or a request says that the cluster is to have no tie-breaker. The state never has it.
	None Kind = "none"
)

// ArbiterPort is the usual port of an arbiter.
const ArbiterPort = "5403"

// WithArbiterPort adds the usual port to an address that has none.
func WithArbiterPort(address string) string {
	if ip, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil && ip.Is6() {
		return "[" + ip.String() + "]:" + ArbiterPort
	}
	if !strings.Contains(address, ":") {
		return address + ":" + ArbiterPort
	}
	return address
}

// MaxDisks is the largest number of disks of a tie-breaker.
const MaxDisks = 3

// SecretPrefix begins Settings.Secret. Only the cluster's own store is allowed: it needs no other machine during a split.
const SecretPrefix = "ref:store:"

const (
	maxSetting = 1024
	maxCA      = 32 << 10
)

// Settings say where the tie-breaker of a cluster is. They are part of the replicated state, and hold no secret.
type Settings struct {
	Kind Kind `cbor:"1,keyasint" json:"kind"`
	// Address is HOST:PORT of an arbiter, or https://HOST[:PORT]/BUCKET[/PREFIX] of a bucket.
	Address string `cbor:"2,keyasint,omitempty" json:"address,omitempty"`
	// Secret is ref:store:NAME, for the token of an arbiter or ACCESS_KEY:SECRET_KEY of a bucket.
	Secret string `cbor:"3,keyasint,omitempty" json:"secret,omitempty"`
	// Region is that of a bucket; without one it is us-east-1.
	Region string `cbor:"5,keyasint,omitempty" json:"region,omitempty"`
	// CA has the authorities of a bucket's server as PEM; without it, those of the machine count.
	CA string `cbor:"6,keyasint,omitempty" json:"ca,omitempty"`
	// Disks are one to three devices, by paths that are the same on all nodes.
	Disks []string `cbor:"7,keyasint,omitempty" json:"disks,omitempty"`
}

// String names the tie-breaker for people.
func (s *Settings) String() string {
	if s == nil {
		return "none"
	}
	return string(s.Kind) + " " + s.Where()
}

// Where is the address or the disks.
func (s *Settings) Where() string { return s.Address + strings.Join(s.Disks, " ") }

// Equal reports whether both say the same. Either may be nil.
func (s *Settings) Equal(o *Settings) bool {
	if s == nil || o == nil {
		return s == o
	}
	return s.Kind == o.Kind && s.Address == o.Address && s.Secret == o.Secret && s.Region == o.Region &&
		s.CA == o.CA && slices.Equal(s.Disks, o.Disks)
}

// SecretName is the name of the stored secret; "" = there is none. s may be nil.
func (s *Settings) SecretName() string {
	if s == nil {
		return ""
	}
	return strings.TrimPrefix(s.Secret, SecretPrefix)
}

// Validate checks the form of the settings. Its errors never repeat what may be a secret.
func (s *Settings) Validate() error {
	for _, text := range append([]string{string(s.Kind), s.Address, s.Region}, s.Disks...) {
		if len(text) > maxSetting || !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }) {
			return fmt.Errorf("a setting of the tie-breaker has a blank, a control character or more than %d bytes", maxSetting)
		}
	}
	switch s.Kind {
	case Arbiter:
		if !s.Equal(&Settings{Kind: Arbiter, Address: s.Address, Secret: s.Secret}) {
			return errors.New("an arbiter takes only an address and a secret")
		}
		u, err := url.Parse("//" + s.Address)
		if err != nil || u.Host != s.Address || u.Hostname() == "" || !validPort(u.Port()) {
			return errors.New("the address of an arbiter must be of the form HOST:PORT, such as 192.0.2.9:5403 or [2001:db8::9]:5403")
		}
		return s.validateSecret()
	case S3:
		return s.validateBucket()
	case Disk:
		return s.validateDisks()
	case None:
	}
	return fmt.Errorf("%q is no kind of tie-breaker: expected %s, %s or %s", s.Kind, Arbiter, S3, Disk)
}

// ValidateOrNone is Validate for settings that may also be of the kind None.
func (s *Settings) ValidateOrNone() error {
	if s.Kind != None {
		return s.Validate()
	}
	if !s.Equal(&Settings{Kind: None}) {
		return errors.New("the kind none takes no other setting")
	}
	return nil
}

func validPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return err == nil && port > 0
}

func (s *Settings) validateSecret() error {
	if !strings.HasPrefix(s.Secret, SecretPrefix) || s.SecretName() == "" || len(s.Secret) > maxSetting {
		return fmt.Errorf("the secret of a tie-breaker must be of the form %sNAME: store it with \"crm secret set NAME\"", SecretPrefix)
	}
	return nil
}

func (s *Settings) validateBucket() error {
	u, err := url.Parse(s.Address)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.Port() != "" && !validPort(u.Port()) || u.User != nil ||
		strings.ContainsAny(s.Address, "?#%") || u.Path != "" && path.Clean(u.Path) != strings.TrimSuffix(u.Path, "/") && u.Path != "/" {
		return errors.New("the address of a bucket must be of the form https://HOST[:PORT]/BUCKET[/PREFIX] or https://BUCKET.HOST[/PREFIX]")
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero address
	switch {
	case u.Scheme == "http" && !ip.IsLoopback():
		return errors.New("the address of a bucket must begin with https, since anybody could forge an answer over http; only a loopback address may use http")
	case len(s.Disks) > 0:
		return errors.New("a bucket takes no disks")
	case s.CA != "" && (len(s.CA) > maxCA || !utf8.ValidString(s.CA) || !strings.Contains(s.CA, "-----BEGIN CERTIFICATE-----") || strings.Contains(s.CA, "PRIVATE KEY")):
		return fmt.Errorf("the authorities of a bucket must be certificates as PEM, without a private key, and at most %d KiB", maxCA>>10)
	}
	return s.validateSecret()
}

func (s *Settings) validateDisks() error {
	if !s.Equal(&Settings{Kind: Disk, Disks: s.Disks}) {
		return errors.New("a tie-breaker of disks takes only their paths")
	}
	if len(s.Disks) == 0 || len(s.Disks) > MaxDisks {
		return fmt.Errorf("a tie-breaker has 1 to %d disks, not %d", MaxDisks, len(s.Disks))
	}
	for i, disk := range s.Disks {
		if !path.IsAbs(disk) || path.Clean(disk) != disk {
			return fmt.Errorf("disk %q must be an absolute path in its shortest form, the same on all nodes", disk)
		}
		if slices.Contains(s.Disks[:i], disk) {
			return fmt.Errorf("disk %s is named twice", disk)
		}
	}
	return nil
}
