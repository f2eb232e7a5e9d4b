"""Calls each operation once so that it succeeds, which random requests seldom do, and checks the response against its schema.

The data stay for the random requests.
"""

import json
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from hooks import KNOWN
from schemathesis.specs.openapi import checks

CHECKS = [checks.status_code_conformance, checks.content_type_conformance, checks.response_schema_conformance]
# Its response never ends; a single node refuses it.
LEFT_OUT = {"StreamEvents", "DrainNode"}
# These need a Nacos; tests/native/bridge calls them.
LEFT_OUT |= {"StartBridge", "GetBridgeStatus", "PruneBridge", "PushBridge", "FinishBridge"}
# These need keys and logins; tests/native/secrets calls them.
LEFT_OUT |= {"SetSecret", "ReencryptSecrets", "CopySecrets"}
# These need a provider; tests/native/logins calls them.
LEFT_OUT |= {"BeginOidcLogin", "BeginDeviceLogin", "PollDeviceLogin"}
# Only the API of Nacos can upload a skill; tests/native/ai downloads one.
LEFT_OUT |= {"DownloadSkill"}
PASSWORD = "a password"


class Tour:
    def __init__(self, schema, base):
        self.base = base
        self.operations = {found.ok().definition.raw["operationId"]: found.ok() for found in schema.get_all_operations()}
        self.called = set()

    def call(self, name, body=None, token=None, /, **query):
        """Returns the JSON of the response. Required parameters have the known values. Waits for a leader of the store."""
        operation = self.operations[name]
        parameters = operation.definition.raw.get("parameters", [])
        query = {known["name"]: KNOWN.get(known["name"]) for known in parameters if known.get("required")} | query
        sent = {} if body is None else {"body": body, "media_type": next(iter(operation.body)).media_type}
        if token:
            sent["headers"] = {"Authorization": f"Bearer {token}"}
        case, deadline = operation.Case(query=query, **sent), time.monotonic() + 60
        while (response := case.call(base_url=self.base)).status_code == 503 and time.monotonic() < deadline:
            time.sleep(0.1)
        if not 200 <= response.status_code < 300:
            sys.exit(f"{name}: {response.status_code} {response.text}")
        case.validate_response(response, checks=CHECKS)
        self.called.add(name)
        return response.json() if response.headers.get("content-type") == ["application/json"] else None

    def read_the_rest(self):
        for name, operation in self.operations.items():
            if operation.method.upper() == "GET" and name not in self.called | LEFT_OUT:
                self.call(name)

    def unchecked(self):
        """The operations that were not called, although their success has a body."""
        def has_body(operation):
            return any(code[0] == "2" and "content" in found for code, found in operation.definition.raw["responses"].items())

        return sorted(name for name in self.operations.keys() - self.called - LEFT_OUT if has_body(self.operations[name]))


def configurations(call):
    def publish(content, base):
        return call("PublishConfiguration", {"content": content, "baseVersion": base, "type": "yaml", "note": "n"})["version"]

    def publish_gray():
        return call("PublishGrayRelease", {"content": "a: 3\n", "baseVersion": "0", "ips": [KNOWN["ip"]]})["version"]

    call("CreateNamespace", {"name": "Development"}, namespace="dev")
    call("UpdateNamespace", {"description": "d"}, namespace="dev")
    first = publish("a: 1\n", "0")
    second = publish("a: 2\n", first)
    call("CloneConfigurations", {"items": [{"from": {"name": KNOWN["name"]}}]}, namespace="dev")
    restored = call("RestoreConfiguration", {"baseVersion": second, "version": first})["version"]
    call("PromoteGrayRelease", {"baseVersion": restored, "grayVersion": publish_gray()})
    publish_gray()
    call("UndoLastChange")
    call("GetHistoryEntry", entry=call("ListHistoryEntries")["items"][0]["entry"])
    call("DeclareConfigurationsComplete")
    publish_gray()
    call("ImportConfigurations", b"a: 1")
    call("CheckConfiguration", {"content": "a: [", "type": "yaml"})
    call("PreviewTakeOver", {"content": "a: 1", "source": "a: 2", "type": "yaml", "keys": ["a"]})
    call("PreviewChangedKeys", {"before": "a: 1", "after": "a: 2", "type": "yaml"})
    call("PreviewMerge", {"base": "a: 1", "mine": "a: 2", "theirs": "a: 3", "type": "yaml", "choices": ["mine"]})
    call("ListKeyVersions", key="a")
    call("UnpackConfigurations", b"a: 1")
    call("SetBaselines", {"items": [{"group": "G", "name": "a", "baseline": {"before": None, "after": "0" * 32}}]})
    call("CompareConfigurations", otherNamespace="dev")
    call("ListConfigurations", content="a:")


def changes(call):
    items = [{"name": name, "baseVersion": "0", "content": "a: 1\n"} for name in ("first.yml", "second.yml")]
    change = call("PublishChange", {"items": items, "note": "n"})["id"]
    call("GetChange", id=change)
    call("PreviewChangeFile", {"file": json.dumps(call("ExportChanges", id=change))}, namespace="dev")
    call("UndoChange", {}, id=change)


def services(call):
    call("CreateService", {"persistent": True})
    call("UpdateService", {"metadata": {"owner": "sales"}, "protectThreshold": 0.5})
    call("SetHealthCheck", {"kind": "none"})
    call("AddInstance", {"ip": KNOWN["ip"], "port": KNOWN["port"], "metadata": {"version": "2.1"}})
    call("SetGuard", {"keepFor": "10s"}, name=KNOWN["name"])
    call("SetFallback", {"sources": [{"namespace": "public"}]}, namespace="dev")
    call("ListFallbacks")
    if not call("ListBorrowedInstances", namespace="dev", name=KNOWN["name"])["items"]:
        sys.exit("ListBorrowedInstances: no instance is borrowed, so its schema is not checked")
    call("RemoveFallback", namespace="dev")
    call("ChangeInstances", {"action": "disable", "reason": "r", "duration": "1h"}, name=KNOWN["name"], ip=KNOWN["ip"])
    call("Why", name=KNOWN["name"])
    call("Search", q=KNOWN["name"])


def sites(call):
    """The other site sends the node's own lists under another id."""
    deadline = time.monotonic() + 60
    while not (lists := call("PollLists", {"digests": []})).get("buckets"):
        if time.monotonic() > deadline:
            sys.exit(f"PollLists: no buckets in {lists}")
        time.sleep(0.1)
    body = json.dumps(lists | {"clusterId": "west"}).encode()

    class Sender(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response_only(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Sender) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        call("SetSite", {"urls": [f"http://127.0.0.1:{server.server_port}"], "namespaces": ["public"]}, name="west")
        call("SetFallback", {"sources": [{"namespace": "public", "site": "west"}]}, namespace="dev")
        call("ListSites")
        call("SetSiteDrain", {"duration": "1h"}, namespace="public")
        call("ListSiteDrains")
        call("ListBorrowingServices")
        call("EndSiteDrain", namespace="public")
        call("Why", namespace="dev", name=KNOWN["name"])
        call("RemoveFallback", namespace="dev")
        call("RemoveSite", name="west")
        server.shutdown()


def cluster(call):
    call("SetSwitch", {"value": "20000"}, name="pushCacheMillis")
    call("SetLogLevel", {"level": "info"})
    call("MoveClients", {"keep": 1})
    call("EvenOut")


def users(call):
    login = {"username": KNOWN["name"], "password": PASSWORD}
    call("CreateFirstAdministrator", {"password": PASSWORD})
    call("CreateUser", {"password": PASSWORD})
    call("UpdateUser", {"roles": ["team"]})
    call("AddPermission", role="team", resource="public:*:*", action="r")
    call("CreateToken", {"roles": ["team"], "life": "1h"}, name="ci")
    call("AddGroupRole", provider="oidc", group="shop", role="team")
    call("CheckLogin", {})
    call("WhoCan", action="r")
    call("IssueToken", login)
    call("SignIn", login)


def review(call):
    author = call("CreateToken", {"roles": ["team"]}, name="author")["token"]
    reviewer = call("IssueToken", {"username": KNOWN["name"], "password": PASSWORD})["token"]
    call("SetRule", {"rollout": {"steps": ["1"]}}, pattern="ruled:*")
    call("PreviewRule", pattern="*")
    proposal = call("OpenProposal", {"content": "a: 1", "baseVersion": "0"}, author, name="proposed")
    call("ListProposals")
    call("GetProposal", name="proposed", id=proposal["id"])
    call("ApproveProposal", {"digest": proposal["digest"]}, reviewer, name="proposed", id=proposal["id"])


def webhooks(call, base):
    """The node is its own receiver, and responds with 404."""
    call("CreateWebhook", {"url": f"{base}/receiver"})
    call("UpdateWebhook", {"filter": {"names": ["ord*"]}})
    call("RotateWebhookSecret", {"overlap": "1h"})
    call("TestWebhook")
    call("PublishConfiguration", {"content": "a: 1\n", "baseVersion": "0"}, name="ordered")
    deadline = time.monotonic() + 60
    while not call("ListWebhooks")["items"][0]["queued"] and time.monotonic() < deadline:
        time.sleep(0.1)
    call("SkipWebhookEvent")


def rollouts(call, base):
    """A long poll counts as a listener for some seconds after its response."""
    name = {"name": "stepwise"}
    version = call("PublishConfiguration", {"content": "1", "baseVersion": "0"}, **name)["version"]
    urllib.request.urlopen(f"{base}/nacos/v1/cs/configs/listener", b"Listening-Configs=stepwise%02DEFAULT_GROUP%02%01").close()
    call("PreviewRollout", {"steps": ["1"]}, **name)
    call("CheckRollout", {"content": "2", "baseVersion": version}, **name)
    started = call("StartRollout", {"content": "2", "baseVersion": version}, **name)
    call("GetRollout", **name)
    call("ControlRollout", {"id": started["id"], "action": "abort"}, **name)
    call("GetRolloutContent", **name)
    call("GetRolloutAttributes", **name)


def agents(call):
    card = '{"name": "planner", "url": "http://planner", "skills": [{"name": "plan"}], "versionDetails": [{"version": "1"}]}'
    for group, name in (("agent-version", "planner-1"), ("agent", "planner")):
        call("PublishConfiguration", {"content": card, "baseVersion": "0"}, group=group, name=name)
    call("ListAiResources", kind="agent")
    call("GetAiResource", kind="agent", name="planner")
    call("RemoveAiResource", kind="agent", name="planner")
    version = call("PublishPrompt", {"template": "Hello {{who}}", "variables": [{"name": "who"}]}, name="greeting")
    call("SetArtifactLabel", version, name="greeting", label="stable")
    call("ListArtifacts")
    call("GetArtifact", name="greeting")
    call("RemoveArtifactLabel", name="greeting", label="stable")
    call("RemoveArtifact", name="greeting")


def run(schema, base):
    tour = Tour(schema, base)
    for area in (configurations, changes, agents, services, sites, cluster, users, review):
        area(tour.call)
    webhooks(tour.call, base)
    rollouts(tour.call, base)
    tour.read_the_rest()
    if unchecked := tour.unchecked():
        sys.exit(f"add a successful call to {__file__}: {', '.join(unchecked)}")
    print(f"{len(tour.called)} of {len(tour.operations)} operations have succeeded as their schemas say", flush=True)
