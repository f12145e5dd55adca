package authority

import (
	"crypto/tls"

	"github.com/quorate/quorate/transport/keyring"
	"github.com/quorate/quorate/transport/stream"
)

// Credentials are what this node shows on streams. The server's chain ends with the CA, which joiners pin.
func Credentials(id *keyring.Node) (stream.Credentials, error) {
	own, across, err := id.Signers()
	if err != nil {
		return stream.Credentials{}, err
	}
	// Who was off while the CA was replaced knows the old one, which has signed the new one.
	return stream.Credentials{
		Server: tls.Certificate{Certificate: append(append([][]byte{id.Server}, across...), own), PrivateKey: id.Key},
		Client: tls.Certificate{Certificate: append([][]byte{id.Client}, across...), PrivateKey: id.Key},
	}, nil
}
