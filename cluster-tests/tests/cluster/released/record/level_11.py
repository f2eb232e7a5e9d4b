"""Gives nodes the kinds of data that came with 0.8.0, and changes that are under way.

`level_11.rs` and `bridged_data.rs` expect exactly these.
"""

import io
import json
import urllib.parse
import urllib.request
import zipfile
from pathlib import Path

from bridge import call_nacos
from every_kind import PATIENT, connect
from guarded import log_in
from node import Node, wait_for
from v2.nacos import BatchRegisterInstanceParam, NacosNamingService, RegisterInstanceParam

SKILLS = "/nacos/v3/admin/ai/skills"
DETAILS = {"type": "yaml", "application": "shop", "description": "价格", "tags": ["a", "b"], "note": "größer"}


def fill_level_11(node: Node, folder: Path) -> None:
    node.wait_until_ready()
    wait_for("the administrator", lambda: log_in(node, "nacos"))
    node.call("POST /rollcall/users", username="author", password="password-of-author", roles="ROLE_ADMIN")
    prompts(node)
    skills(node)
    open_changes(node)
    node.command("backup", str(folder / "backup.jsonl"), "--with-hashes")
    further_entries(node)


def prompts(node: Node) -> None:
    """Leaves two versions. The third is removed, and its number stays taken."""
    variables = [{"name": "name", "defaultValue": "世界"}]
    node.native("POST", "ai/prompt?name=greeting", template="Greet {{name}}.", variables=variables, description="Opens a chat")
    for template in ["问候 {{name}}", "removed"]:
        node.native("POST", "ai/prompt?name=greeting", template=template)
    node.command("prompts", "label", "greeting", "stable", "0.0.1")
    node.command("prompts", "remove", "greeting", "0.0.3")


def skills(node: Node) -> None:
    """0.0.1 has a label, 0.0.2 is the latest, 0.0.3 is offline, and 0.0.4 is a draft."""
    for number in range(1, 5):
        upload_skill(node, bytes([0xFF, 0, number]))
        if number < 4:
            node.call(f"POST {SKILLS}/submit", skillName="pdf")
    node.command("skills", "label", "pdf", "stable", "0.0.1")
    node.call(f"POST {SKILLS}/offline", skillName="pdf", version="0.0.3")


def upload_skill(node: Node, data: bytes) -> None:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("SKILL.md", "---\nname: pdf\ndescription: Reads PDF files\n---\n# Steps\n")
        archive.writestr("data", data)
    head = b'--boundary\r\nContent-Disposition: form-data; name="file"; filename="pdf.zip"\r\n\r\n'
    form = head + file.getvalue() + b"\r\n--boundary--\r\n"
    headers = {"Content-Type": "multipart/form-data; boundary=boundary"}
    node.send(urllib.request.Request(f"{node.base}{SKILLS}/upload", form, headers))


def open_changes(node: Node) -> None:
    """Leaves the proposals of an edit and of a removal, and a running rollout. Each changes a configuration that exists."""
    names = ["edited", "removed", "stepwise"]
    base = {name: node.native("PUT", f"configuration?name={name}", content="a: 1", baseVersion="0")["version"] for name in names}
    log_in(node, "author")
    node.native("POST", "proposal?name=edited", content="a: 2", baseVersion=base["edited"], **DETAILS)
    node.native("POST", "proposal?name=removed", remove=True, baseVersion=base["removed"])
    node.call("POST /nacos/v1/cs/configs/listener", None, **{"Listening-Configs": "stepwise\2DEFAULT_GROUP\2other\1"})
    plan = {"steps": ["1"], "wait": "1h", "timed": True}
    node.native("POST", "rollout?name=stepwise", content="a: 2", baseVersion=base["stepwise"], plan=plan, **DETAILS)
    wait_for("the first step", lambda: node.native("GET", "rollout?name=stepwise")["chosen"] == 1)


def further_entries(node: Node) -> None:
    """One address with two protocols, as Dubbo registers it."""

    async def register(naming: NacosNamingService) -> None:
        entries = [
            RegisterInstanceParam(service_name="greeter", ip="10.0.0.9", port=20880, metadata={"protocol": protocol})
            for protocol in ["first-protocol", "second-protocol"]
        ]
        await naming.batch_register_instances(BatchRegisterInstanceParam(service_name="greeter", instances=entries))

    connect(node, register, "nacos", "password-of-nacos")
    wait_for("the disk", lambda: all(node.has_written("ephemeral-*", text) for text in [b"first-protocol", b"second-protocol"]))


def copy_and_passed_override(node: Node, backup: Path) -> None:
    """With a bridge: a persistent instance of Nacos gets its copy in the store, and an ephemeral one a weight of an operator."""
    orders = "ns/instance?serviceName=orders&ip=10.0.0.1&port=80"
    call_nacos(node, "POST", "ns/instance?serviceName=database&ip=127.0.0.78&port=1&ephemeral=false&weight=3")
    call_nacos(node, "POST", f"{orders}&weight=2&metadata={urllib.parse.quote(PATIENT)}")
    wait_for("the copy", lambda: "\nrollcall_bridge_stored_instances 1" in node.call("GET /nacos/actuator/prometheus"))
    wait_for("the provider", lambda: "10.0.0.1" in node.call("GET /nacos/v1/ns/instance/list", serviceName="orders"))
    node.native("PATCH", "instances?name=orders&ip=10.0.0.1", action="weight", weight=5)
    wait_for("the weight at Nacos", lambda: json.loads(call_nacos(node, "GET", orders))["weight"] == 5)
    wait_for("the disk", lambda: node.has_written("operator-*", b"passed.weight"))
    backup.parent.mkdir(exist_ok=True)
    node.command("backup", str(backup))
