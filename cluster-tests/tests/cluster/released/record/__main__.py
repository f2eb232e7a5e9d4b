"""Records what a release has stored and offered, for the tests that keep both working.

    python cluster-tests/tests/cluster/released/record PROGRAM SOURCES FOLDER

PROGRAM is the `rollcall` of the release, and SOURCES is a checkout of it. Writes `data_dir.zip`, `surface.txt`
and, if the release has such things, `backup.jsonl`, `machine.token`, `profile.toml`, `openapi.json`, `bridged.zip`, `client.rs`
and the folders `guarded`, `level_8` and `sites` into FOLDER. Needs the packages of clients/python/requirements-grpc.txt.
"""

import sys
import tempfile
import zipfile
from collections.abc import Callable
from pathlib import Path

from bridge import start_bridge
from client_library import client_check
from every_kind import fill
from guarded import KEYS, fill_guarded
from level_8 import fill_level_8, has_level_8, list_members
from neighbours import serve_all
from node import HOST, Node
from sites import fill_sites
from surface import native_api, surface


def archive_data(node: Node, file: Path) -> None:
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
        for path in sorted(node.data_dir.rglob("*")):
            if path.is_file():
                archive.write(path, path.relative_to(node.data_dir))


def record_guarded(program: Path, home: Path, folder: Path, fill_node: Callable[[Node, Path], None], *flags: str) -> None:
    home.mkdir(exist_ok=True)
    folder.mkdir(exist_ok=True)
    keys = folder / "keys"
    keys.write_text(KEYS, encoding="utf-8")
    logins = ["--auth", "on", "--admin-password", "password-of-nacos"]
    node = Node(program, home, *logins, "--encryption-keys-file", str(keys), *flags)
    try:
        fill_node(node, folder)
    finally:
        node.kill()
    archive_data(node, folder / "data_dir.zip")


def record_level_8(program: Path, home: Path, folder: Path) -> None:
    home.mkdir()
    members = list_members(home, HOST)
    # The logs of its thousands of publications would only make the recording large.
    without_logs = ["--audit-log", "none", "--events-size", "0"]
    record_guarded(program, home, folder, fill_level_8, "--member-file", str(members), "--history-size", "64KiB", *without_logs)


def record_sites(program: Path, home: Path, folder: Path) -> None:
    home.mkdir()
    folder.mkdir(exist_ok=True)
    node = Node(program, home)
    fill_sites(node, folder / "backup.jsonl")
    archive_data(node, folder / "data_dir.zip")


def main(program: Path, sources: Path, folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    if (client := sources / "crates/client/src").exists():
        (folder / "client.rs").write_text(client_check(client), encoding="utf-8")
    serve_all()
    with tempfile.TemporaryDirectory() as name:
        node = Node(program, Path(name))
        try:
            fill(node, folder / "backup.jsonl")
            (folder / "surface.txt").write_text(surface(node, sources), encoding="utf-8")
            if node.has_native_api():
                (folder / "openapi.json").write_text(native_api(node), encoding="utf-8")
        finally:
            node.kill()
        archive_data(node, folder / "data_dir.zip")
        if node.has_command("bridge"):
            home = Path(name) / "bridged"
            home.mkdir()
            node = Node(program, home)
            start_bridge(node)
            archive_data(node, folder / "bridged.zip")
        if node.has_command("secrets"):
            record_guarded(program, Path(name) / "guarded", folder / "guarded", fill_guarded)
        if has_level_8(node):
            record_level_8(program, Path(name) / "level_8", folder / "level_8")
        if node.has_command("sites"):
            record_sites(program, Path(name) / "sites", folder / "sites")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
