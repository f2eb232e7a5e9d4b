package main

// The scenarios about configurations. ../README.md describes them.

import (
	"crypto/md5"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/config_client"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

// heardWithin is the time in which a listener must hear of a change. The client tells the server of a new listener every
// ten seconds. When it has queried a configuration too often, it waits as long.
const heardWithin = 25 * time.Second

// many is the number of configurations of one client in `config_many`.
const many = 200

// texts must be kept to the byte.
var texts = []string{
	"名字: 服务 \U0001F980 \u00e9 e\u0301 \u202eabc",
	`it's: "so" \"x\" \n %20 %25 + & = ; # <a href='b'>&amp;</a> ${a:b} {{c}}`,
	"\t a \u00a0\u1680\u2003\u2028\u2029\u202f\u205f\u3000\ufeff\v\f\u0085 b \t ",
	"\n\n\r\na: 1\r\n\r\n\n\rb: 2\n   \n",
	strings.Repeat("key: größe \U0001F980\n", 10000),
}

var configurationScenarios = []scenario{
	{name: "config_publish", run: configPublish},
	{name: "config_listen", run: configListen},
	{name: "config_many", run: configMany},
	{name: "config_compare_and_swap", run: configCompareAndSwap},
	{name: "config_namespace", run: configNamespace},
	{name: "config_restart", run: configRestart},
}

// A configurer is a client for configurations.
type configurer struct{ config_client.IConfigClient }

func configurerOf(namespace string, addresses ...string) configurer {
	made, err := clients.NewConfigClient(settings(namespace, addresses))
	must(err, "making a client")
	return configurer{made}
}

// oneForEachNode creates a client for each node.
func oneForEachNode() []configurer {
	all := make([]configurer, 0, len(servers))
	for _, server := range servers {
		all = append(all, configurerOf("", server))
	}
	return all
}

func closeAll(all ...configurer) {
	for _, one := range all {
		one.CloseClient()
	}
}

func (c configurer) publish(id, text string) {
	good, err := c.PublishConfig(vo.ConfigParam{DataId: id, Group: defaultGroup, Content: text})
	must(err, "publishing")
	check(good, "publishing answered no")
}

func (c configurer) remove(id string) {
	good, err := c.DeleteConfig(vo.ConfigParam{DataId: id, Group: defaultGroup})
	must(err, "removing")
	check(good, "removing answered no")
}

// textEverywhere waits until the nodes of these clients answer with this text. It is empty for a missing configuration.
func textEverywhere(all []configurer, id, wanted string) {
	for _, one := range all {
		until(id+" has its text", soon, func() error {
			found, err := one.GetConfig(vo.ConfigParam{DataId: id, Group: defaultGroup})
			if err == nil && found != wanted {
				err = fmt.Errorf("it is %.200q, not %.200q", found, wanted)
			}
			return err
		})
	}
}

// heard has the texts that a listener heard of.
type heard struct {
	id    string
	mutex sync.Mutex
	texts []string
}

func (c configurer) listen(id string) *heard {
	told := &heard{id: id}
	must(c.ListenConfig(vo.ConfigParam{DataId: id, Group: defaultGroup, OnChange: func(_, _, _, text string) {
		told.mutex.Lock()
		defer told.mutex.Unlock()
		told.texts = append(told.texts, text)
	}}), "listening")
	return told
}

func (h *heard) all() []string {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return append([]string{}, h.texts...)
}

func (h *heard) until(text string, within time.Duration) {
	until(fmt.Sprintf("the listener of %s hears of %q", h.id, text), within, func() error {
		if now := h.all(); len(now) == 0 || now[len(now)-1] != text {
			return fmt.Errorf("it heard of %q", now)
		}
		return nil
	})
}

func configPublish() {
	id, all := "go-publish", oneForEachNode()
	defer closeAll(all...)
	textEverywhere(all, id, "")
	for number, text := range texts {
		all[number%len(all)].publish(id, text)
		textEverywhere(all, id, text)
	}
	all[1].remove(id)
	textEverywhere(all, id, "")
}

func configListen() {
	id, publishers := "go-listen", oneForEachNode()
	// No name and `public` are the same namespace.
	listening, witness := configurerOf("", servers[1]), configurerOf("public", servers[1])
	defer closeAll(append(publishers, listening, witness)...)
	first, second := listening.listen(id), witness.listen(id)
	hear := func(text string) {
		first.until(text, heardWithin)
		second.until(text, heardWithin)
	}
	for number, publisher := range publishers {
		text := fmt.Sprintf("text %d", number)
		publisher.publish(id, text)
		hear(text)
	}
	publishers[0].remove(id)
	hear("")
	publishers[2].publish(id, "it is back")
	hear("it is back")
	must(listening.CancelListenConfig(vo.ConfigParam{DataId: id, Group: defaultGroup}), "ending the listener")
	calls := len(first.all())
	// Another listener at the same node hears of two changes. The first would have reached the removed one by then.
	for _, text := range []string{"one", "two"} {
		publishers[0].publish(id, text)
		second.until(text, heardWithin)
	}
	check(len(first.all()) == calls, "called after its removal: %q", first.all())
}

func manyID(number int) string { return fmt.Sprintf("go-many-%d", number) }

// publishAll publishes a text for each of many configurations at once.
func publishAll(publishers []configurer, text string) {
	done := make(chan error, many)
	for number := 0; number < many; number++ {
		go func(publisher configurer, id string) {
			_, err := publisher.PublishConfig(vo.ConfigParam{DataId: id, Group: defaultGroup, Content: text + " " + id})
			done <- err
		}(publishers[number%len(publishers)], manyID(number))
	}
	for number := 0; number < many; number++ {
		must(<-done, "publishing")
	}
}

func configMany() {
	publishers, listening := oneForEachNode(), configurerOf("", servers[1])
	defer closeAll(append(publishers, listening)...)
	// The first call connects. Calls beside it give up after 300 ms.
	for _, publisher := range publishers {
		publisher.publish(manyID(0), "first")
	}
	publishAll(publishers, "old")
	listeners := make([]*heard, 0, many)
	for number := 0; number < many; number++ {
		listeners = append(listeners, listening.listen(manyID(number)))
	}
	for _, one := range listeners {
		one.until("old "+one.id, heardWithin)
	}
	publishAll(publishers, "new")
	for _, one := range listeners {
		one.until("new "+one.id, heardWithin)
	}
}

func configCompareAndSwap() {
	id, all := "go-swap", oneForEachNode()
	defer closeAll(all...)
	all[0].publish(id, "one")
	all[0].publish(id, "two")
	swap := func(c configurer, old string) (bool, error) {
		sum := fmt.Sprintf("%x", md5.Sum([]byte(old)))
		return c.PublishConfig(vo.ConfigParam{DataId: id, Group: defaultGroup, Content: "three", CasMd5: sum})
	}
	for _, one := range all {
		good, err := swap(one, "one")
		refused := !good && err != nil && strings.Contains(err.Error(), "Cas publish fail")
		check(refused, "published with the MD5 of an old text: %v, %v", good, err)
	}
	textEverywhere(all, id, "two")
	good, err := swap(all[1], "two")
	must(err, "changing")
	check(good, "changing answered no")
	textEverywhere(all, id, "three")
}

func configNamespace() {
	id, space := "go-namespace", "go-space"
	publisher, other := configurerOf("", servers[0]), configurerOf(space, servers[0])
	listening, otherListening := configurerOf("", servers[1]), configurerOf(space, servers[1])
	defer closeAll(publisher, other, listening, otherListening)
	first, second := listening.listen(id), otherListening.listen(id)
	for _, number := range []string{"0", "1"} {
		publisher.publish(id, "public "+number)
		first.until("public "+number, heardWithin)
		other.publish(id, "other "+number)
		second.until("other "+number, heardWithin)
	}
	textEverywhere([]configurer{publisher}, id, "public 1")
	textEverywhere([]configurer{other}, id, "other 1")
	other.remove(id)
	second.until("", heardWithin)
	textEverywhere([]configurer{publisher}, id, "public 1")
	wanted := []string{"public 0", "public 1"}
	check(reflect.DeepEqual(first.all(), wanted), "`public` heard of %q", first.all())
}

func configRestart() {
	id, publisher := "go-restart", configurerOf("", servers[0])
	// The first listener knows only the node that dies, the second all nodes.
	bound, roaming := configurerOf("", servers[1]), configurerOf("", servers...)
	defer closeAll(publisher, bound, roaming)
	first, second := bound.listen(id), roaming.listen(id)
	publisher.publish(id, "before")
	first.until("before", heardWithin)
	second.until("before", heardWithin)
	ask("kill node 1")
	publisher.publish(id, "meanwhile")
	second.until("meanwhile", reconnected)
	ask("start it again")
	first.until("meanwhile", reconnected)
	publisher.publish(id, "after")
	first.until("after", heardWithin)
	second.until("after", heardWithin)
}
