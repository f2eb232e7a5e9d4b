// Scenarios with the official Go client, which uses gRPC. ../README.md describes them.
//
//	go-client SERVERS SCRATCH                  main addresses separated by commas; a folder for caches and logs
//	go-client --hold SERVER SCRATCH SERVICE... registers each service and keeps it until it is killed
//	go-client --login SERVERS SCRATCH          runs the commands on standard input
package main

import (
	"fmt"
	"io"
	"os"
	"strings"
)

func main() {
	arguments := os.Args[1:]
	holds := len(arguments) > 3 && arguments[0] == "--hold"
	obeys := len(arguments) == 3 && arguments[0] == "--login"
	if holds || obeys {
		arguments = arguments[1:]
	} else if len(arguments) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go-client SERVERS SCRATCH")
		os.Exit(2)
	}
	servers, scratch = strings.Split(arguments[0], ","), arguments[1]
	if holds {
		hold(arguments[2:])
		return
	}
	if obeys {
		obey()
		return
	}
	if os.Getenv("RACES") != "" {
		race()
		return
	}
	if os.Getenv("GATEWAY") != "" {
		os.Exit(runAll([]scenario{{name: "gateway", run: gateway}}))
	}
	if os.Getenv("TLS_AUTHORITY") != "" {
		os.Exit(runOverTLS())
	}
	os.Exit(runAll(append(scenarios, configurationScenarios...)))
}

// holding is the line of a process that has registered everything.
const holding = "holding"

func hold(names []string) {
	provider := at(0)
	for _, name := range names {
		register(provider, named(name).row(heldIP))
	}
	fmt.Println(holding)
	// Ends together with the caller.
	_, _ = io.Copy(io.Discard, os.Stdin)
}
