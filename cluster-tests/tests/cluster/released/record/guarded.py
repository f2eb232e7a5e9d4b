"""Gives a node the data that need `auth = "on"`: secrets and reviews. `guarded_data.rs` expects exactly these."""

import base64
import json
from pathlib import Path
from typing import Any

from level_7 import fill_level_7
from node import Node, wait_for

KEYS = base64.b64encode(b"a key only for recorded test use").decode() + "\n"
PLAN = {"steps": ["1", "50%"], "wait": "1h", "timed": True, "services": ["dev##SHOP@@orders"]}


def fill_guarded(node: Node, folder: Path) -> None:
    node.wait_until_ready()
    wait_for("the administrator", lambda: log_in(node, "nacos"))
    node.call("POST /rollcall/users", username="author", password="password-of-author", roles="ROLE_ADMIN")
    secrets(node, folder / "machine.token")
    if node.has_command("fallbacks"):
        fill_level_7(node)
    reviews(node)
    node.command("backup", str(folder / "backup.jsonl"), "--with-hashes")


def log_in(node: Node, user: str) -> bool:
    node.token = ""
    node.token = json.loads(node.call("POST /nacos/v1/auth/login", username=user, password=f"password-of-{user}"))["accessToken"]
    return bool(node.token)


def secrets(node: Node, token: Path) -> None:
    options = {"verbatim": True} if "--verbatim" in node.help("secrets", "set") else {}
    for value in ["destroyed", "hunter2"]:
        node.native("POST", "secret?name=orders&secret=db", value=value, **options)
    node.native("DELETE", "secret?name=orders&secret=db&version=1")
    node.native("PUT", "configuration?name=orders", content="password: ${rollcall.secret.db.2}", baseVersion="0")
    for kind in ["config", "secret"]:
        node.command("rights", "add", "orders", f"public:*:{kind}/orders", "r")
    token.write_text(node.command("tokens", "add", "orders", "--roles", "orders"), encoding="utf-8")


def reviews(node: Node) -> None:
    """Leaves an open, a rejected and an approved proposal. The last one has started the rollout of a new configuration."""

    def propose(name: str) -> Any:
        return node.native("POST", f"proposal?group=RULED&name={name}", content=f"{name}: 1", baseVersion="0", plan=PLAN)

    node.native("PUT", "rule?pattern=public:RULED:config/*", review=True, rollout=PLAN, enforcePlan=True)
    log_in(node, "author")
    propose("open")
    rejected = propose("rejected")
    approved = propose("approved")
    log_in(node, "nacos")
    node.native("POST", f"proposal/reject?group=RULED&name=rejected&id={rejected['id']}", remark="不行")
    node.call("POST /nacos/v1/cs/configs/listener", None, **{"Listening-Configs": "approved\2RULED\2other\1"})
    node.native("POST", f"proposal/approve?group=RULED&name=approved&id={approved['id']}", digest=approved["digest"])
