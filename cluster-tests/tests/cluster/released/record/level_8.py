"""Gives a node the kinds of data that came with level 8 of the store. `level_8.rs` expects exactly these."""

import json
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

from guarded import log_in
from node import BASE, HOST, PORT, Node, wait_for

SECOND_HOST = "127.0.0.80"
# The log keeps its last entries when it is compacted, so those must be small.
SHORTLY_BEFORE_COMPACTION = 63 << 20


def list_members(home: Path, *hosts: str) -> Path:
    file = home / "members.conf"
    file.write_text("".join(f"{host}:{PORT}\n" for host in hosts), encoding="utf-8")
    return file


def fill_level_8(node: Node, folder: Path) -> None:
    node.wait_until_ready()
    wait_for("the administrator", lambda: log_in(node, "nacos"))
    node.call("POST /nacos/v1/console/namespaces", customNamespaceId="kept", namespaceName="kept")
    for content in ["good", "bad"]:
        publish(node, "quiet", content)
    snapshot_marker(node)
    checkpoint(node)
    escaped_secrets(node, folder / "machine.token")
    eviction(node, folder / "history.json")
    node.command("backup", str(folder / "backup.jsonl"), "--with-hashes")


def publish(node: Node, name: str, content: str) -> None:
    form = urllib.parse.urlencode({"group": "DEFAULT_GROUP", "dataId": name, "content": content})
    node.send(urllib.request.Request(f"{BASE}/nacos/v1/cs/configs", form.encode()))


def log_bytes(node: Node) -> float:
    lines = node.call("GET /nacos/actuator/prometheus").splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith("rollcall_replicated_log_bytes "))


def snapshot_marker(node: Node) -> None:
    while not node.has_written("store-*/snapshot", b"RCMARK01"):
        size = 25_000 if log_bytes(node) < SHORTLY_BEFORE_COMPACTION else 1_000
        for letter in "ab" * 10:
            publish(node, "busy", letter * size)


def checkpoint(node: Node) -> None:
    """Only a leader with another member writes one. That member leaves again."""

    def members() -> list[dict[str, object]]:
        return list(json.loads(node.call("GET /rollcall/store"))["members"])

    home = node.home / "second"
    home.mkdir()
    list_members(node.home, HOST, SECOND_HOST)
    second = subprocess.Popen([node.program, "--bind", SECOND_HOST, "--port", str(PORT), *node.flags], cwd=home)
    try:
        wait_for("the comparison", lambda: any(member.get("equal") for member in members()))
        list_members(node.home, HOST)
        wait_for("the removal", lambda: len(members()) == 1)
    finally:
        second.kill()
        second.wait()
    # The start turns the snapshot that the other member has got into a marker again.
    node.restart()
    wait_for("the marker", lambda: node.has_written("store-*/snapshot", b"RCMARK01"))


def escaped_secrets(node: Node, token: Path) -> None:
    for name, content in [
        ("section.xml", "<a><![CDATA[${rollcall.secret.text.1}]]></a>"),
        ("comment.json", '/* " */ ["${rollcall.secret.text.1}"]'),
    ]:
        node.native("POST", f"secret?name={name}&secret=text", value='a]]>"b')
        publish(node, name, content)
    for kind in ["config", "secret"]:
        node.command("rights", "add", "orders", f"public:*:{kind}/*", "r")
    token.write_text(node.command("tokens", "add", "orders", "--roles", "orders"), encoding="utf-8")


def eviction(node: Node, history: Path) -> None:
    """Stops at the first eviction, so that it is the last entry of the log, and no other one is due."""

    def versions() -> list[str]:
        return [item["version"] for item in node.native("GET", "configuration/versions?name=busy&limit=500")["items"]]

    before = set(versions())
    # A content counts towards the history once it is replaced.
    for content in ["c" * 40_000, "last"]:
        publish(node, "busy", content)
    wait_for("the eviction", lambda: not before.issubset(versions()))
    history.write_text(json.dumps(versions()) + "\n", encoding="utf-8")
