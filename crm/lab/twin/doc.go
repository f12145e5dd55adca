// Package twin holds the parts of the twin lab that need no machine: scenarios, written and generated; the agents that
// record their calls; and the comparison of what was recorded on Pacemaker and on Quorate. Package lab plays the
// scenarios. docs/fidelity.md describes the lab and lists the differences that are intended.
//
// A scenario is text. Its head is a configuration in the language of "crm configure"; a fence device is added to it.
// After a line "steps" follows one step a line, and the cluster comes to rest after each:
//
//	nodes N                  in the head: two or three machines, n1 to nN; the default is three
//	remote                   in the head: one more machine, nX at 10.77.0.X, is a remote node; configure its connection
//	differs KIND...          in the head: the scenario is a control, and these kinds of differences must be found
//	$ COMMAND                a shell command on the first machine that is up; $STACK is pacemaker or quorate
//	+ COMMAND                one more command of that step, which does not wait for the rest
//	crash SERVICE            its promoted instance ends, or else the one on the first machine
//	fail SERVICE OP RC [N]   the next such operation, on machine N or any, ends with RC, or hangs if that is "hang"
//	poweroff N, cut N        the machine loses its power, or its network
//	freeze N                 its cluster software hangs
//	shutdown N               its cluster software is stopped in order
//	boot [N]                 that machine, or each that is down, starts its cluster software; a fenced one waits for this
//	fencing slow             from now on the fence device takes seconds
//
// Nothing here keeps state, so all of it may be used by several goroutines.
package twin
