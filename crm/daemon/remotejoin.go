package daemon

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/fips140"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/remotewire"
	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/keyring"
)

// remoteDir has what a remote node keeps: its key, and a remoteIdentity.
func (p Paths) remoteDir() string { return filepath.Join(p.nodeDir(), "remote") }

const remoteKeyFile, remoteIdentityFile = "node.key", "identity"

// remoteIdentity is all that a remote node knows of its cluster. A member answers a join with it.
type remoteIdentity struct {
	Node    string             `cbor:"1,keyasint"`
	Cluster string             `cbor:"2,keyasint"`
	Members remotewire.Members `cbor:"3,keyasint"`
	Listen  string             `cbor:"4,keyasint,omitempty"` // address and port
}

// isRemote reports whether this machine has joined as a remote node, or is the container of a bundle.
func (p Paths) isRemote() (bool, error) {
	_, err := os.Stat(filepath.Join(p.remoteDir(), remoteIdentityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return inContainer(), nil
	}
	return err == nil, err
}

func (p Paths) loadRemote() (id remoteIdentity, key *ecdsa.PrivateKey, err error) {
	folder, err := keyring.OpenFolder(p.remoteDir())
	if err != nil {
		return id, nil, err
	}
	defer func() { err = errors.Join(err, folder.Close()) }()
	data, err := folder.Read(remoteIdentityFile)
	if err != nil {
		return id, nil, err
	}
	if err := cbor.Unmarshal(data, &id); err != nil {
		return id, nil, fmt.Errorf("%s: %w: let this node join again", filepath.Join(p.remoteDir(), remoteIdentityFile), err)
	}
	key, err = folder.ReadKey(remoteKeyFile)
	return id, key, err
}

// saveRemote writes the identity, and the key unless that is nil.
func (p Paths) saveRemote(id *remoteIdentity, key *ecdsa.PrivateKey) (err error) {
	folder, err := keyring.OpenFolder(p.remoteDir())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, folder.Close()) }()
	if key != nil {
		if err := folder.WriteKey(remoteKeyFile, key); err != nil {
			return err
		}
	}
	data, err := cbor.Marshal(id)
	if err != nil {
		return err
	}
	return folder.Write(remoteIdentityFile, data)
}

// listenAddress completes what an administrator gives: nothing, an address, a port with a colon before it, or both.
func listenAddress(text string) (string, error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = text, strconv.Itoa(remote.DefaultPort)
	}
	_, badHost := netip.ParseAddr(cmp.Or(host, "::"))
	if number, badPort := strconv.ParseUint(port, 10, 16); badHost != nil || badPort != nil || number == 0 {
		return "", &server.StateError{Message: fmt.Sprintf("%q is no address to listen on", text), Hint: "the forms are 10.0.0.5, 10.0.0.5:3121 and :3121"}
	}
	return net.JoinHostPort(host, port), nil
}

// joinAsRemote joins with a token as a remote node or guest. Nothing is changed here unless the cluster has agreed.
func (p *process) joinAsRemote(ctx context.Context, r api.JoinRequest) error {
	token, err := keyring.ParseToken(r.Token)
	if err != nil {
		return &server.StateError{Message: err.Error(), Hint: `make a new token with "crm cluster token create --remote NAME" on a member, and paste all of it`}
	}
	listen, err := listenAddress(r.Listen)
	if err = cmp.Or(err, checkNodeName(r.Node), p.cfg.checkRemote()); err != nil {
		return err
	}
	if len(r.Links) > 0 || r.Witness {
		return &server.StateError{Message: "a remote node has no links and no vote", Hint: "--listen names the address on which members reach it"}
	}
	if old := p.currentRemote(); old == nil || old.identity().Listen != listen { // before the token is used up
		l, err := net.Listen("tcp", listen)
		if err != nil {
			return &server.StateError{Message: portError(err).Error(), Hint: "stop pacemaker_remote if it runs here, or name another address or port with --listen"}
		}
		_ = l.Close() // nothing was written
	}
	key, err := keyring.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	request, err := keyring.NewRequest(key)
	if err != nil {
		return err
	}
	info, err := cbor.Marshal(joinInfo{Remote: true, Feature: command.FeatureLevel, FIPS: fips140.Enforced()})
	if err != nil {
		return err
	}
	data, err := askToJoin(ctx, token, r.Node, request, info)
	if err != nil {
		return joinError(err)
	}
	var id remoteIdentity
	if err := cbor.Unmarshal(data, &id); err != nil {
		return fmt.Errorf("answer of the cluster: %w", err)
	}
	id.Listen = listen
	p.stopRemote()
	return p.paths.saveRemote(&id, key)
}

// checkRemote refuses the settings that a remote node cannot honour.
func (c *Config) checkRemote() error {
	if c.Watchdog.Device == "" && c.Watchdog.Disk == "" {
		return nil
	}
	return &server.StateError{Message: "a remote node cannot fence itself by a watchdog or a shared disk",
		Hint: "take [watchdog] out of quorated.toml and give the node a fence device, or let it join as a member"}
}

// joinRemote is the end of Join for a machine that asks to be a remote node.
func (j joins) joinRemote(ctx context.Context, source netip.AddrPort, add *command.MemberAdd) ([]byte, error) {
	d := j.d
	_, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindMemberAdd, Actor: "token:" + add.Token, MemberAdd: add})
	if err = cmp.Or(err, out.Err); err != nil {
		return nil, err
	}
	s, err := d.loop.State(ctx, false)
	if err != nil {
		return nil, err
	}
	d.log.Info("remote node joins", "node", add.Name, "source", source)
	d.note("node-joined", map[string]any{"name": add.Name, "remote": true, "token": add.Token, "address": source.String()})
	return cbor.Marshal(remoteIdentity{Node: add.Name, Cluster: s.ClusterName(), Members: *memberKeys(s)})
}
