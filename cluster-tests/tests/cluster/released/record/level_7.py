"""Gives the node of `guarded.py` the kinds of data that came with level 7 of the store. `level_7.rs` expects exactly these."""

from every_kind import connect_provider
from node import Node, wait_for


def fill_level_7(node: Node) -> None:
    for name in ["dev", "laptop"]:
        node.call("POST /nacos/v1/console/namespaces", customNamespaceId=name, namespaceName=f"{name}-name")
    escaped_secrets(node)
    fallbacks(node)
    owned_baseline(node)
    access_log(node)
    expired_token(node)


def escaped_secrets(node: Node) -> None:
    for secret, value in [("simple", "hunter3"), ("text", 'a "b"\n密')]:
        node.native("POST", f"secret?name=escaped.json&secret={secret}", value=value)
    node.native("POST", "secrets/copy?name=escaped.json", to={"name": "copied.json"})
    content = '["${rollcall.secret.simple.1}", "${rollcall.secret.text.1}"]'
    for name in ["escaped.json", "copied.json"]:
        node.native("PUT", f"configuration?name={name}", content=content, baseVersion="0")
    for kind in ["config", "secret"]:
        node.command("rights", "add", "orders", f"public:*:{kind}/*.json", "r")


def fallbacks(node: Node) -> None:
    sources = [{"namespace": "dev", "group": "SHOP"}, {"namespace": "public"}]
    node.native("PUT", "fallback?namespace=laptop", sources=sources, minInstances=2)
    node.native("PUT", "fallback?namespace=laptop&group=PAY&service=seata*", sources=[])
    node.native("PUT", "fallback?namespace=laptop&service=removed", sources=[])
    node.native("DELETE", "fallback?namespace=laptop&service=removed")


def owned_baseline(node: Node) -> None:
    """The folder calls the namespace by its display name."""
    group = node.home / "folder" / "dev-name" / "SHOP"
    group.mkdir(parents=True)
    (group / "owned").write_text("1")
    node.command("config", "apply", "folder", "--source", "team/shop", "--revision", "7")


def access_log(node: Node) -> None:
    node.native("PUT", "switch?name=accessLog", value="configurations")
    node.call("GET /nacos/v1/cs/configs", tenant="dev", group="SHOP", dataId="owned")
    wait_for("the access log", lambda: node.has_written("audit-*/requests.jsonl", b"config/owned"))


def expired_token(node: Node) -> None:
    """Its end removes an instance, with a cause of its own. The event names the token."""
    token = node.command("tokens", "add", "brief", "--roles", "ROLE_OPERATOR", "--seconds", "10")
    connect_provider(node, "brief", token.strip())
    wait_for("the expiry", lambda: bool(node.native("GET", "events?ip=10.0.0.4&kind=down")["items"]))
    # The journal is written in order.
    node.call("POST /nacos/v1/ns/instance", serviceName="last-event", ip="10.0.0.8", port="80")
    wait_for("the journal", lambda: node.has_written("events-*/*.events", b"last-event"))
