"""Records what a release has stored and offered, for the tests that keep both working.

    python cluster-tests/tests/cluster/released/record PROGRAM SOURCES FOLDER [PART...]

PROGRAM is the `rollcall` of the release, and SOURCES is a checkout of it. Writes all parts into FOLDER, or
only the named parts. Needs the packages of clients/python/requirements-grpc.txt.
"""

import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from bridge import hold_removals, run_bridge
from client_library import client_check
from every_kind import fill
from guarded import KEYS, fill_guarded
from level_8 import fill_level_8, list_members
from level_11 import copy_and_passed_override, fill_level_11
from level_12 import fill_level_12
from neighbours import serve_all
from node import HOST, Node
from sites import fill_sites
from surface import native_api, surface
from three_nodes import record_fork, record_three_nodes
from tombstones import record_tombstones


def record_every_kind(program: Path, home: Path, folder: Path, sources: Path) -> None:
    (folder / "client.rs").write_text(client_check(sources / "crates/client/src"), encoding="utf-8")
    node = Node(program, home)
    try:
        fill(node, folder / "backup.jsonl")
        (folder / "surface.txt").write_text(surface(node, sources), encoding="utf-8")
        (folder / "openapi.json").write_text(native_api(node), encoding="utf-8")
    finally:
        node.kill()
    node.archive_data(folder / "data_dir.zip")


def record_bridged(program: Path, home: Path, file: Path, fill_node: Callable[[Node], None]) -> None:
    node = Node(program, home)
    run_bridge(node, fill_node)
    node.archive_data(file)


def record_mirrored(program: Path, home: Path, folder: Path) -> None:
    record_bridged(program, home, folder / "data_dir.zip", lambda node: copy_and_passed_override(node, folder / "backup.jsonl"))


def record_guarded(program: Path, home: Path, folder: Path, fill_node: Callable[[Node, Path], None], *flags: str) -> None:
    folder.mkdir(exist_ok=True)
    keys = folder / "keys"
    keys.write_text(KEYS, encoding="utf-8")
    logins = ["--auth", "on", "--admin-password", "password-of-nacos"]
    node = Node(program, home, *logins, "--encryption-keys-file", str(keys), *flags)
    try:
        fill_node(node, folder)
    finally:
        node.kill()
    node.archive_data(folder / "data_dir.zip")


def record_level_8(program: Path, home: Path, folder: Path) -> None:
    members = list_members(home, HOST)
    # The logs of its thousands of publications would only make the recording large.
    without_logs = ["--audit-log", "none", "--events-size", "0"]
    record_guarded(program, home, folder, fill_level_8, "--member-file", str(members), "--history-size", "64KiB", *without_logs)


def record_sites(program: Path, home: Path, folder: Path) -> None:
    folder.mkdir(exist_ok=True)
    node = Node(program, home)
    fill_sites(node, folder / "backup.jsonl")
    node.archive_data(folder / "data_dir.zip")


def main(program: Path, sources: Path, folder: Path, names: list[str]) -> None:
    parts: dict[str, Callable[[Path], None]] = {
        "every_kind": lambda home: record_every_kind(program, home, folder, sources),
        "bridged": lambda home: record_bridged(program, home, folder / "bridged.zip", hold_removals),
        "guarded": lambda home: record_guarded(program, home, folder / "guarded", fill_guarded),
        "level_8": lambda home: record_level_8(program, home, folder / "level_8"),
        "sites": lambda home: record_sites(program, home, folder / "sites"),
        "level_11": lambda home: record_guarded(program, home, folder / "level_11", fill_level_11),
        "level_12": lambda home: record_guarded(program, home, folder / "level_12", fill_level_12),
        "mirrored": lambda home: record_mirrored(program, home, folder / "mirrored"),
        "three_nodes": lambda home: record_three_nodes(program, home, folder / "three_nodes"),
    }
    of_old_releases: dict[str, Callable[[Path], None]] = {
        "fork": lambda home: record_fork(program, home, folder / "fork"),
        "tombstones": lambda home: record_tombstones(program, home, folder / "tombstones"),
    }
    if unknown := set(names) - parts.keys() - of_old_releases.keys():
        sys.exit(f"there is no part {min(unknown)}; the parts are {', '.join(parts | of_old_releases)}")
    if len(names) != 1:
        # A gRPC client stays until its process ends, and would register at the node of the next part.
        for name in names or parts:
            subprocess.run([sys.executable, Path(__file__).parent, program, sources, folder, name], check=True)
        return
    folder.mkdir(parents=True, exist_ok=True)
    serve_all()
    with tempfile.TemporaryDirectory() as home:
        (parts | of_old_releases)[names[0]](Path(home))


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    program, sources, folder = (Path(argument).resolve() for argument in sys.argv[1:4])
    main(program, sources, folder, sys.argv[4:])
