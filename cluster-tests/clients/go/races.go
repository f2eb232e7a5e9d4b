package main

// An application that keeps the last list that it has read or heard. ../README.md has its commands.

import (
	"bufio"
	"fmt"
	"strings"

	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

type holder struct {
	naming         client
	configurations configurer
	read           map[string]int
	seen           map[string]*seen
	heard          map[string]*heard
}

// race answers each line of standard input. A failed call ends the process.
func race() {
	h := holder{at(0), configurerOf("", servers[0]), map[string]int{}, map[string]*seen{}, map[string]*heard{}}
	for lines := bufio.NewScanner(input); lines.Scan(); {
		words := strings.Fields(lines.Text())
		var results []string
		for _, name := range words[1:] {
			results = append(results, fmt.Sprint(h.run(words[0], name)))
		}
		say("done %s", strings.Join(results, " "))
	}
}

func (h holder) cached(name string) int {
	now, err := h.naming.SelectAllInstances(vo.SelectAllInstancesParam{ServiceName: name})
	must(err, "reading")
	return len(now)
}

func (h holder) run(verb, name string) any {
	switch verb {
	case "read":
		h.read[name] = h.cached(name)
	case "subscribe":
		h.seen[name] = subscribe(h.naming, named(name))
	case "cached":
		return h.cached(name)
	case "held":
		if last := h.seen[name].last(); last != nil {
			return len(last)
		}
		return h.read[name]
	case "listen":
		h.heard[name] = h.configurations.listen(name)
	case "heard":
		return strings.Join(h.heard[name].all(), "")
	default:
		fail("unknown command %s", verb)
	}
	return name
}
