"""Containers with the settings of Nacos are removed and created again, and keep their configurations."""

import functools
import pathlib

from engine import compose, get, is_ready, run, until

MANIFESTS = pathlib.Path(__file__).parent / "manifests"
CONFIGURATION = "/nacos/v1/cs/configs?group=g&dataId="
WARNING = "/home/nacos/data/rollcall holds the only copy"


def publishes(port: int, name: str) -> bool:
    return bool(get(port, f"{CONFIGURATION}{name}&content=kept", "POST") == (200, "true"))


def serves(port: int, name: str) -> bool:
    return bool(get(port, f"{CONFIGURATION}{name}") == (200, "kept"))


def volume_replaces_the_database() -> None:
    project = functools.partial(compose, files=[MANIFESTS / "standalone-with-mysql.yml"])
    logs = functools.partial(project, "logs")
    project("up", "-d")
    until("the first write", lambda: publishes(8848, "published"), logs)
    dump = "INSERT INTO config_info (data_id, group_id, content) VALUES ('imported', 'g', 'kept');"
    script = 'echo "$0" >data/nacos.sql && rollcall config import data/nacos.sql'
    imported = project("exec", "-T", "nacos", "sh", "-c", script, dump)
    project("down")
    project("up", "-d")
    until("the new container has the data", lambda: serves(8848, "published") and serves(8848, "imported"), logs)
    assert "holds the only copy" in imported, imported
    assert WARNING in logs()
    assert WARNING in project("exec", "-T", "nacos", "rollcall", "settings")


def cluster_without_volumes_is_replaced_node_by_node() -> None:
    """Waits only for readiness, as an orchestrator does."""
    nodes = {"nacos1": 8848, "nacos2": 8849, "nacos3": 8850}
    project = functools.partial(compose, files=[MANIFESTS / "cluster-by-names.yml"])
    logs = functools.partial(project, "logs", "--tail=20")
    project("up", "-d")
    until("the first write", lambda: publishes(8848, "before"), logs)
    until("all nodes vote", lambda: project("exec", "-T", "nacos1", "rollcall", "store", check=False).count(": votes") == 3, logs)
    containers = {node: project("ps", "-q", node).strip() for node in nodes}
    for node, port in nodes.items():
        # Compose would take long enough to hide a node that is ready too early.
        run("docker", "rm", "--force", "--volumes", containers[node])
        project("up", "-d", node)
        until(f"{node} is ready", functools.partial(is_ready, port), logs)
    for node, port in nodes.items():
        until(f"{node} has the data", functools.partial(serves, port, "before"), logs)
        until(f"{node} takes writes", functools.partial(publishes, port, node), logs)
