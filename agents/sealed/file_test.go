package sealed

import (
	"bytes"
	"crypto/fips140"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func encrypted(t *testing.T, plain []byte, to ...age.Recipient) []byte {
	t.Helper()
	var file bytes.Buffer
	w, err := Encrypt(&file, to...)
	check(t, err)
	_, err = w.Write(plain)
	check(t, errors.Join(err, w.Close()))
	return file.Bytes()
}

func decrypted(file []byte, with ...age.Identity) ([]byte, error) {
	r, err := Decrypt(bytes.NewReader(file), with...)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func TestFile_OpensOnlyAsWritten(t *testing.T) {
	t.Parallel()
	first, err := NewIdentity()
	check(t, err)
	second, err := NewIdentity()
	check(t, err)
	var file []byte
	for _, size := range []int{0, 1, chunkSize - 1, chunkSize, chunkSize + 1, 2 * chunkSize} {
		plain := bytes.Repeat([]byte("x"), size)
		file = encrypted(t, plain, first.Recipient(), second.Recipient())
		if got, err := decrypted(file, second); err != nil || !bytes.Equal(got, plain) || bytes.Contains(file, []byte("xxxxxxxx")) {
			t.Fatalf("%d bytes came back as %d, %v", size, len(got), err)
		}
	}
	header, chunk := len(fileMagic)+2+2*wrappedSize, chunkSize+28
	damaged := [][]byte{append(slices.Clone(file), 0), slices.Concat(file[:header], file[header+chunk:header+2*chunk], file[header:header+chunk], file[header+2*chunk:])}
	for _, at := range []int{0, 5, len(fileMagic), len(fileMagic) + 1, len(fileMagic) + 9, header - 1, header, header + chunk, header + 2*chunk, len(file) - 1} {
		changed := slices.Clone(file)
		changed[at] ^= 1
		damaged = append(damaged, changed, file[:at])
	}
	for i, bad := range damaged {
		if _, err := decrypted(bad, second); err == nil {
			t.Errorf("damaged file %d opens", i)
		}
	}
	_, err = decrypted(encrypted(t, nil, first.Recipient()), second)
	if _, other := errors.AsType[*age.NoIdentityMatchError](err); !other {
		t.Errorf("Decrypt() with another key = %v", err)
	}
}

// Beside a recipient of age the file is one of age, and each of the keys opens it.
func TestFile_BothKindsOfKeys(t *testing.T) {
	t.Parallel()
	own, err := NewIdentity()
	check(t, err)
	other, err := age.GenerateX25519Identity()
	check(t, err)
	to, err := ParseRecipients([]byte("\ufeff# two\r\n " + own.Recipient().String() + " \r\n" + other.Recipient().String()))
	check(t, err)
	file := encrypted(t, []byte("data"), to...)
	if _, err := age.Decrypt(bytes.NewReader(file), other); err != nil {
		t.Errorf("age does not open it: %v", err)
	}
	for _, line := range []string{own.String(), other.String()} {
		with, err := ParseIdentities([]byte(line))
		check(t, err)
		if got, err := decrypted(file, with...); err != nil || string(got) != "data" {
			t.Errorf("Decrypt() = %q, %v", got, err)
		}
	}
	for _, text := range []string{"", "# none", own.Recipient().String()[:60], own.Recipient().String() + "\nnonsense", own.String()} {
		if _, err := ParseRecipients([]byte(text)); err == nil {
			t.Errorf("ParseRecipients(%q) succeeded", text)
		}
	}
	if _, err := ParseIdentities([]byte(own.String()[:50])); err == nil || strings.Contains(err.Error(), own.String()[30:50]) {
		t.Errorf("ParseIdentities() of half a key = %v, want an error that does not show it", err)
	}
}

// The mode is fixed when a program starts, so the test starts itself again.
func TestFIPSMode(t *testing.T) {
	if !fips140.Enforced() {
		cmd := exec.Command(os.Args[0], "-test.run=^(TestFIPSMode|TestFile_OpensOnlyAsWritten)$")
		cmd.Env = append(os.Environ(), "GODEBUG=fips140=only")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	key, err := NewKey()
	check(t, err)
	var formerKey, former, file []byte
	var identity, recipient string
	fips140.WithoutEnforcement(func() {
		formerKey = key.Public()
		former, err = Seal(formerKey, "db", []byte("s3cret"))
		check(t, err)
		id, err := age.GenerateX25519Identity()
		check(t, err)
		identity, recipient, file = id.String(), id.Recipient().String(), encrypted(t, nil, id.Recipient())
	})
	approved, err := Seal(key.Public(), "db", []byte("s3cret"))
	check(t, err)
	for _, data := range [][]byte{former, approved} {
		if value, err := key.Open("db", data); err != nil || string(value) != "s3cret" {
			t.Errorf("Open() of %d bytes = %q, %v", len(data), value, err)
		}
	}
	if _, err := Seal(formerKey, "db", []byte("s3cret")); err == nil || !strings.Contains(err.Error(), "FIPS mode") {
		t.Errorf("Seal() to a key of X25519 = %v", err)
	}
	_, ofRecipient := ParseRecipients([]byte(recipient))
	_, ofIdentity := ParseIdentities([]byte(identity))
	_, ofFile := decrypted(file)
	for _, err := range []error{ofRecipient, ofIdentity, ofFile} {
		if !errors.Is(err, ErrAge) {
			t.Errorf("got %v, want %v", err, ErrAge)
		}
	}
}
