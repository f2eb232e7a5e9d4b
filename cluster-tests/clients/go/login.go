package main

// Runs the commands of the tests of logins. ../README.md lists them.

import (
	"bufio"
	"os"
	"strings"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

type session struct {
	naming         client
	configurations configurer
	seen           *seen
	heard          *heard
}

// obey answers each line of standard input.
func obey() {
	sessions := map[string]*session{}
	for lines := bufio.NewScanner(input); lines.Scan(); {
		words := strings.Fields(lines.Text())
		verb, name := words[0], words[1]
		if sessions[name] == nil {
			sessions[name] = &session{seen: &seen{}, heard: &heard{}}
		}
		var answer any
		if reason := outcome(scenario{run: func() { answer = sessions[name].run(verb, name, words[2:]) }}); reason == "" {
			say("done %v", answer)
		} else {
			say("error %s", reason)
		}
	}
}

func (s *session) connect(param vo.NacosClientParam, credentials ...string) {
	if len(credentials) == 2 {
		param.ClientConfig.Username, param.ClientConfig.Password = credentials[0], credentials[1]
	}
	naming, err := clients.NewNamingClient(param)
	must(err, "making a client")
	configurations, err := clients.NewConfigClient(param)
	must(err, "making a client")
	s.naming, s.configurations = naming, configurer{configurations}
}

func (s *session) run(verb, name string, arguments []string) any {
	switch verb {
	case "connect":
		s.connect(settings(arguments[0], servers[:1]), arguments[1:]...)
	case "start":
		param := defaultSettings(arguments[0], servers)
		if os.Getenv("TLS_AUTHORITY") != "" {
			switchOnTLS(param)
		}
		s.connect(param, arguments[1:]...)
	case "follow":
		s.connect(settings(arguments[0], servers), arguments[1:]...)
		s.seen = subscribe(s.naming, named(name))
	case "emptied":
		for _, told := range s.seen.all() {
			if len(told) == 0 {
				return true
			}
		}
		return false
	case "register":
		register(s.naming, named(arguments[0]).row("10.9.0.1"))
	case "subscribe":
		s.seen = subscribe(s.naming, named(name))
	case "seen":
		return s.seen.last().addresses()
	case "publish":
		s.configurations.publish(arguments[0], arguments[1])
	case "read":
		text, err := s.configurations.GetConfig(vo.ConfigParam{DataId: name, Group: defaultGroup})
		must(err, "reading")
		return text
	case "listen":
		s.heard = s.configurations.listen(name)
	case "heard":
		return s.heard.all()
	default:
		fail("unknown command %s", verb)
	}
	return ""
}
