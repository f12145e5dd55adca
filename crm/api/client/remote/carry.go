package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// Carry connects to a node and carries bytes between it and the given streams until one side ends. Its first line says "ok", or why there is no
// connection. The crm of an earlier release starts "quorate-web connect", which calls this, for each connection.
func Carry(ctx context.Context, host string, getenv func(string) string, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dial, err := Dialer(host, File(getenv))
	if err == nil && host == "" {
		err = errors.New("no host is named")
	}
	if err != nil {
		_, err = fmt.Fprintln(out, err)
		return err
	}
	c, err := dial(ctx)
	if err != nil {
		_, err = fmt.Fprintln(out, err)
		return err
	}
	defer c.Close()
	if _, err := fmt.Fprintln(out, "ok"); err != nil {
		return err
	}
	ended := make(chan struct{}, 2)
	go func() { _, _ = io.Copy(c, in); ended <- struct{}{} }()
	go func() { _, _ = io.Copy(out, c); ended <- struct{}{} }()
	select {
	case <-ended:
	case <-ctx.Done():
	}
	return nil
}
