// The limits of control groups are not looked for at each start, nor from time to time.
//go:debug containermaxprocs=0
//go:debug updatemaxprocs=0

// Command quorate-attr is attrd_updater as agents call it. It sets a value with less processor time than the much larger crm needs
// for the same, and leaves everything else to the crm beside it.
package main

import (
	"os"

	"github.com/quorate/quorate/crm/compat/early"
)

func main() {
	// Package early has ended the process if it could do the work.
	err := early.HandOver(os.Args[1:])
	os.Stderr.WriteString("attrd_updater: " + err.Error() + "\n")
	os.Exit(1)
}
