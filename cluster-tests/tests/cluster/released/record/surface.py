"""Lists the routes, commands, settings and metrics of a release. `surface.rs` reads the lines."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

from node import Node

# Values of the flags that do not take `1`.
EXAMPLES = {
    "node": "localhost:1", "state": "healthy", "kind": "up", "since": "1h", "until": "1h", "for": "1h", "grace": "1s",
    "metadata": "a=1", "type": "text", "policy": "skip", "wait": "1s", "overlap": "1h", "sort": "name", "language": "en",
    "timeout": "1s", "webhooks type": "member.up", "webhooks format": "slack", "allow": "clear-text",
    "rename": "-dev.yml=-prod.yml",
}  # fmt: skip


def surface(node: Node, sources: Path) -> str:
    lines = [*routes(node), *commands(node, [], set()), *settings(sources), *metrics(node, sources)]
    return "".join(line + "\n" for line in lines)


def native_api(node: Node) -> str:
    """The OpenAPI document of the native API, without its prose."""

    def without_prose(fields: dict[str, object]) -> dict[str, object]:
        return {name: value for name, value in fields.items() if name != "description" or not isinstance(value, str)}

    document = json.loads(node.call("GET /rollcall/v1/openapi.json"), object_hook=without_prose)
    return json.dumps(document, separators=(",", ":"), sort_keys=True) + "\n"


def routes(node: Node) -> Iterator[str]:
    document = json.loads(node.call("GET /nacos/openapi.json"))
    for path, operations in sorted(document["paths"].items()):
        for method, operation in sorted(operations.items()):
            if isinstance(operation, dict):
                names = sorted(parameter["name"] for parameter in operation.get("parameters", []))
                yield " ".join(["route", method, path, *names])


def commands(node: Node, words: list[str], of_node: set[str]) -> Iterator[str]:
    """One line for each command. A flag with a value has an example. `+node` stands for all flags of a node."""
    text = node.help(*words)
    flags, letters = set(), set()
    for entry in re.split(r"\n(?= +(?:-\w, )?--)", text)[1:]:
        name, *rest = entry.partition("\n")[0].split("--", 1)[1].split()
        choice = re.search(r"\[possible values: (\w+)", entry)
        has_value = bool(rest) and rest[0].startswith("<")
        example = choice[1] if choice else EXAMPLES.get(" ".join([*words[:1], name]), EXAMPLES.get(name, "1"))
        letters |= {f"{letter}={example}" if has_value else letter for letter in re.findall(r"^ +(-\w), ", entry)}
        flags.add(f"--{name}={example}" if has_value else f"--{name}")
    flags -= {"--help", "--help-all", "--version"}
    listed = ["+node", *sorted(flags - of_node)] if words and of_node <= flags else sorted(flags)
    yield " ".join(["command", *words, *listed])
    if letters := letters - {"-h", "-V"}:
        yield " ".join(["command", *words, *sorted(letters)])
    section = re.search(r"^Commands:\n(.*?)\n\n", text, re.DOTALL | re.MULTILINE)
    for name in re.findall(r"^  ([a-z-]+)", section[1] if section else "", re.MULTILINE):
        if name != "help":
            yield from commands(node, [*words, name], of_node or flags)


def settings(sources: Path) -> Iterator[str]:
    # The page had the last name up to 9fd9bf0, and no folder up to e44712b.
    pages = (sources / "docs" / f"{name}.md" for name in ("reference/settings", "settings", "configuration"))
    manual = next(page for page in pages if page.exists()).read_text(encoding="utf-8")
    table = "\n".join(block for block in manual.split("\n\n") if "| key |" in block)
    for key in sorted(re.findall(r"^\| `(\w+)` \|", table, re.MULTILINE)):
        yield f"setting {key}"


def metrics(node: Node, sources: Path) -> Iterator[str]:
    """Metrics of this node with their labels, and then those that only other nodes have, such as nodes with TLS."""
    labels: dict[str, set[str]] = {}
    for name, pairs in re.findall(r"^(\w+)(\{.*\})? ", node.call("GET /nacos/actuator/prometheus"), re.MULTILINE):
        labels.setdefault(name, set()).update(re.findall(r'[{,](\w+)="', pairs))
    for name, known in sorted(labels.items()):
        yield " ".join(["metric", name, *sorted(known)])
    page = next((sources / "docs").rglob("metrics.md"))  # Its folder differs between releases.
    documented = set(re.findall(r"`(rollcall_\w+)", page.read_text(encoding="utf-8")))
    for name in sorted(documented):
        if not {name, name + "_count", name + "_total"} & labels.keys():
            yield f"documented-metric {name}"
