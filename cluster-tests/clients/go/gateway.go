// The reads by which a gateway such as Higress finds MCP servers: ordinary configurations and services.
package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

// mcpDocument has the fields that a gateway takes from manifests, specifications and tools.
type mcpDocument struct {
	ID, FrontProtocol, LatestPublishedVersion string
	RemoteServerConfig                        struct {
		ServiceRef struct{ GroupName, ServiceName string }
	}
	Tools []struct{ Name string }
}

func parseMcp(text string) (document mcpDocument) {
	must(json.Unmarshal([]byte(text), &document), "parsing "+text)
	return document
}

func releaseMcp(method string, version int) {
	query := url.Values{
		"serverSpecification":   {fmt.Sprintf(`{"name":"weather","protocol":"mcp-sse","frontProtocol":"mcp-sse","version":"%d"}`, version)},
		"toolSpecification":     {fmt.Sprintf(`{"tools":[{"name":"tool-%d"}]}`, version)},
		"endpointSpecification": {fmt.Sprintf(`{"type":"DIRECT","data":{"address":"127.0.0.%d","port":"80"}}`, version)},
	}
	request, err := http.NewRequest(method, "http://"+servers[0]+"/nacos/v3/admin/ai/mcp?"+query.Encode(), nil)
	must(err, "making the request")
	response, err := http.DefaultClient.Do(request)
	must(err, "releasing")
	defer response.Body.Close()
	check(response.StatusCode == http.StatusOK, "status %d", response.StatusCode)
}

func gateway() {
	configs, naming := configurerOf("", servers[1]), at(1)
	follow := func(text string, version int) {
		manifest := parseMcp(text)
		check(manifest.FrontProtocol == "mcp-sse", "manifest %s", text)
		part := func(group string) mcpDocument {
			id := fmt.Sprintf("%s-%s-%s.json", manifest.ID, manifest.LatestPublishedVersion, group)
			content, err := configs.GetConfig(vo.ConfigParam{DataId: id, Group: group})
			must(err, "reading "+id)
			return parseMcp(content)
		}
		check(part("mcp-tools").Tools[0].Name == fmt.Sprint("tool-", version), "the tools of another version")
		ref := part("mcp-server").RemoteServerConfig.ServiceRef
		subscribe(naming, named(ref.ServiceName).ofGroup(ref.GroupName)).until("the endpoint", soon, func(l list) bool {
			return len(l) == 1 && l[0].Ip == fmt.Sprint("127.0.0.", version) && l[0].Healthy
		})
	}

	releaseMcp(http.MethodPost, 1)
	manifest := vo.ConfigParam{Group: "mcp-server-versions"}
	until("the search finds the manifest", soon, func() error {
		page, err := configs.SearchConfig(vo.SearchConfigParam{
			Search: "blur", DataId: "*mcp-versions.json", Group: manifest.Group, PageNo: 1, PageSize: 50,
		})
		if err != nil || len(page.PageItems) != 1 {
			return fmt.Errorf("%v, %v", page, err)
		}
		manifest.DataId = page.PageItems[0].DataId
		return nil
	})
	first, err := configs.GetConfig(manifest)
	must(err, "reading the manifest")
	follow(first, 1)
	told := make(chan string, 8)
	manifest.OnChange = func(_, _, _, text string) {
		if text != first {
			told <- text
		}
	}
	must(configs.ListenConfig(manifest), "listening")
	releaseMcp(http.MethodPut, 2)
	select {
	case text := <-told:
		follow(text, 2)
	case <-time.After(3 * soon):
		fail("the listener has not heard of the second version")
	}
}
