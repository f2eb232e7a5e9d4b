"""Gives a node data of every kind that its release stores. `stored_data.rs` expects exactly these."""

import asyncio
import threading
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path

from neighbours import bearer_token
from node import BASE, HOST, PORT, Node, wait_for
from v2.nacos import ClientConfigBuilder, NacosNamingService, RegisterInstanceParam

ORDERS = {"namespaceId": "dev", "serviceName": "SHOP@@orders"}
SHOP = {"tenant": "dev", "group": "SHOP", "dataId": "shop.yaml"}
# Keeps an instance listed without heartbeats.
PATIENT = '{"preserved.heart.beat.timeout":"600000","preserved.ip.delete.timeout":"600000"}'


def fill(node: Node, backup: Path) -> None:
    node.wait_until_ready()
    is_native = node.has_native_api()
    if is_native:
        sealed_events(node)
    operator_data(node)
    if node.has_command("backup"):
        replicated_data(node)
        users(node, backup.with_name("machine.token"))
        if node.has_command("groups"):
            external_users(node)
        if node.has_command("mcp"):
            mcp_server_and_agent(node)
        if is_native:
            with webhook(node) if node.has_command("webhooks") else nullcontext():
                native_data(node, backup.with_name("profile.toml"))
        if "\n  proposal " in node.help("config"):
            rule_and_proposal(node)
        if "\n  rollout " in node.help("config"):
            paused_rollout(node)
        if "\n  apply " in node.help("config"):
            baseline(node)
        node.command("backup", str(backup), "--with-hashes")
    connect_provider(node)
    # The gRPC instance is the last write. Files this small are not compressed.
    wait_for("the disk", lambda: node.has_written("ephemeral-*", b"10.0.0.4"))
    if is_native:
        wait_for("the journal", lambda: node.has_written("events-*/*.events", b"10.0.0.4"))


def sealed_events(node: Node) -> None:
    """The restart seals a segment and leaves a gap. Later events stay in an open segment."""
    for method in ["POST", "DELETE"]:
        node.call(f"{method} /nacos/v1/ns/instance", serviceName="retired", ip="10.0.0.5", port="80")
    node.restart()


def native_data(node: Node, profile: Path) -> None:
    for ip in ["10.0.0.6", "10.0.0.7"]:
        node.call("POST /nacos/v1/ns/instance", serviceName="stock", ip=ip, port="80", metadata=PATIENT)
    node.native("PATCH", "instances?name=stock&ip=10.0.0.6", action="weight", weight=5, reason="größer")
    # This one outlasts the recording, and is over when a test reads it.
    node.native("PATCH", "instances?name=stock&ip=10.0.0.7", action="disable", reason="brief", duration="30s")
    first = node.native("PUT", "configuration?name=edited", content="a: 1", baseVersion="0", note="first")
    node.native("PUT", "configuration?name=edited", content="a: 2", baseVersion=first["version"], note="第二")
    node.output("login", "--node", f"{HOST}:{PORT}", "--user", "orders", "-n", "dev", ROLLCALL_PASSWORD="password-of-orders")
    profile.write_bytes((node.home / "rollcall/default.toml").read_bytes())


def external_users(node: Node) -> None:
    """A node stores a user of LDAP or OIDC at the first login."""
    node.command("groups", "add", "ldap", "cn=shop", "ROLE_VIEWER")
    node.call("POST /nacos/v1/auth/login", username="ann", password="password-of-ann")
    node.call("GET /rollcall/v1/session", {"Authorization": f"Bearer {bearer_token()}"})
    node.command("roles", "add", "OIDC_bob", "shop")


def mcp_server_and_agent(node: Node) -> None:
    node.call(
        "POST /nacos/v3/admin/ai/mcp",
        serverSpecification='{"name":"weather","version":"1.0","protocol":"mcp-sse","frontProtocol":"mcp-sse"}',
        toolSpecification='{"tools":[{"name":"forecast"}]}',
        endpointSpecification='{"type":"DIRECT","data":{"address":"127.0.0.78","port":"8000"}}',
    )
    card = '{"name":"planner","version":"1","protocolVersion":"0.3.0","preferredTransport":"JSONRPC","url":"http://127.0.0.78:9000"}'
    node.call("POST /nacos/v3/admin/ai/a2a", agentCard=card)


def rule_and_proposal(node: Node) -> None:
    """The author is the user whom `native_data` has logged in."""
    node.native("PUT", "rule?pattern=ruled:*", rollout={"steps": ["2"]}, exemptRoles=["dubbo"])
    (node.home / "proposed.yaml").write_text("a: 3")
    node.output("config", "proposal", "open", "proposed.yaml", "proposed.yaml", "--note", "提议")


def paused_rollout(node: Node) -> None:
    """Its listener is a long poll, which counts for some seconds after its response."""
    version = node.native("PUT", "configuration?name=stepwise", content="1", baseVersion="0")["version"]
    node.call("POST /nacos/v1/cs/configs/listener", None, **{"Listening-Configs": "stepwise\2DEFAULT_GROUP\2\1"})
    started = node.native("POST", "rollout?name=stepwise", content="2", baseVersion=version, note="分批")
    node.native("PUT", "rollout?name=stepwise", id=started["id"], action="pause")


def baseline(node: Node) -> None:
    """The file has the published content of `paused_rollout`, so nothing else is written."""
    group = node.home / "folder" / "public" / "DEFAULT_GROUP"
    group.mkdir(parents=True)
    (group / "stepwise").write_text("1")
    node.output("config", "apply", "folder")


@contextmanager
def webhook(node: Node) -> Iterator[None]:
    """Its receiver is the node, which refuses the two edits of `native_data`. It ends disabled, so no test sends them."""
    wanted = {"types": ["config.changed", "service.empty"], "names": ["edited", "orders"]}
    node.native("POST", "webhook?name=shop", url=f"{BASE}/receiver", format="feishu", secret="s", prefix="报警", filter=wanted)
    yield

    def has_failed() -> bool:
        state = node.native("GET", "webhooks")["items"][0]
        return bool(state["queued"] == 2 and state["failures"])

    wait_for("the webhook", has_failed)
    node.native("PUT", "webhook?name=shop", enabled=False)


def operator_data(node: Node) -> None:
    def of_orders(request: str, **parameters: str) -> None:
        node.call(request, None, **ORDERS, **parameters)

    for name in ["dev", "removed"]:
        node.call("POST /nacos/v1/console/namespaces", customNamespaceId=name, namespaceName="开发", namespaceDesc="größer")
    node.call("DELETE /nacos/v1/console/namespaces", namespaceId="removed")
    node.call("POST /nacos/v2/ns/service", namespaceId="dev", groupName="SHOP", serviceName="orders", ephemeral="true",
              protectThreshold="0.25", metadata='{"owner":"sales"}')  # fmt: skip
    for ip in ["10.0.0.1", "10.0.0.2", "10.0.0.3"]:
        of_orders("POST /nacos/v1/ns/instance", ip=ip, port="80", metadata=PATIENT)
    of_orders("PUT /nacos/v1/ns/cluster", clusterName="DEFAULT", checkPort="81", useInstancePort4Check="false",
              healthChecker='{"type":"NONE"}', metadata='{"rack":"r7"}')  # fmt: skip
    of_orders("PUT /nacos/v1/ns/instance", ip="10.0.0.1", port="80", weight="3")
    of_orders("POST /rollcall/quarantine", ip="10.0.0.2", port="80", reason="sick")
    of_orders("DELETE /nacos/v1/ns/instance", ip="10.0.0.3", port="80")
    of_orders("PUT /rollcall/emptyPushGuard", seconds="30")
    node.call("PUT /rollcall/emptyPushGuard", namespaceId="dev", seconds="20")
    node.call("PUT /rollcall/emptyPushGuard", namespaceId="public", seconds="10")
    node.call("DELETE /rollcall/emptyPushGuard", namespaceId="public")
    node.call("PUT /nacos/v1/ns/operator/switches", entry="pushCacheMillis", value="20000")


def replicated_data(node: Node) -> None:
    def publish(headers: dict[str, str] | None = None, **parameters: str) -> bool:
        return node.call("POST /nacos/v1/cs/configs", headers, **(SHOP | parameters)) == "true"

    wait_for("a leader", lambda: publish(content="price: 1"))
    publish(content="price: 2 # 元\r\n", type="yaml", appName="shop", desc="prices", config_tags="a,b")
    publish({"betaIps": "10.0.0.9"}, content="price: 3")
    publish(content="price: 4", tag="canary")
    publish(dataId="cipher-aes-db", content="c2VjcmV0", encryptedDataKey="a2V5")
    database = {"serviceName": "database", "ip": "127.0.0.78", "port": "1", "ephemeral": "false", "weight": "2"}
    node.call("POST /nacos/v1/ns/instance", None, **database)


def users(node: Node, token: Path) -> None:
    for name, roles in [("nacos", "ROLE_ADMIN"), ("orders", "shop"), ("locked", "shop")]:
        node.call("POST /rollcall/users", username=name, password=f"password-of-{name}", roles=roles)
    node.command("rights", "add", "shop", "dev:*:*", "r")
    node.command("users", "lock", "locked")
    token.write_text(node.command("tokens", "add", "prometheus", "--roles", "ROLE_VIEWER"), encoding="utf-8")


def connect_provider(node: Node, user: str | None = None, password: str | None = None) -> None:
    async def register(naming: NacosNamingService) -> None:
        await naming.register_instance(RegisterInstanceParam(service_name="orders", group_name="SHOP", ip="10.0.0.4", port=80))

    connect(node, register, user, password)
    wait_for("the gRPC client", lambda: "10.0.0.4" in node.call("GET /nacos/v1/ns/instance/list", None, **ORDERS))


def connect(
    node: Node, register: Callable[[NacosNamingService], Awaitable[None]], user: str | None = None, password: str | None = None
) -> None:
    """Starts a gRPC client in the namespace `dev`, which stays until the recorder ends."""

    async def stay_connected() -> None:
        config = ClientConfigBuilder().server_address(f"{node.host}:{PORT}").namespace_id("dev").username(user).password(password)
        config.cache_dir(str(node.home)).log_dir(str(node.home))
        await register(await NacosNamingService.create_naming_service(config.build()))
        await asyncio.Event().wait()

    threading.Thread(target=lambda: asyncio.run(stay_connected()), daemon=True).start()
