"""Tests of the files that scripts/release.sh has written to the directory RELEASE_FILES."""

import json
import os
import pathlib
import tempfile

import image
from cluster import NODES, eventually
from engine import Place, compose, get, has_namespace, is_ready, keep_namespace, listed, run

# Largest size of the file of the image, in bytes. Its program is larger than that of `docker build`, and has symbols.
SIZE_LIMIT = 42 << 20


def load(saved):
    """Returns the tag of the image in this file."""
    return run("docker", "load", "--quiet", "--input", str(saved)).split()[-1]


def has_one_program():
    """The image also behaves as one from `docker build` does."""
    files = pathlib.Path(os.environ["RELEASE_FILES"])
    (package,), (archive,), saved = files.glob("*.deb"), files.glob("rollcall-[0-9]*.tar.gz"), saved_image()
    assert saved.name in (files / "SHA256SUMS").read_text()
    tag = load(saved)
    assert tag == f"rollcall:{package.name.split('_')[1]}", tag
    with tempfile.TemporaryDirectory() as scratch:
        run("dpkg-deb", "--extract", str(package), scratch)
        run("tar", "-xf", str(archive), "-C", scratch, "--strip-components", "1")
        run("docker", "create", "--name", "released", "--label", Place.label(), tag)
        run("docker", "cp", "released:/usr/bin/rollcall", f"{scratch}/of-image")
        for other in ("rollcall", "of-image"):
            run("cmp", f"{scratch}/usr/bin/rollcall", f"{scratch}/{other}")
    image.has_the_public_authorities(tag)
    image.tells_docker_how_to_treat_it(tag)


def saved_image() -> pathlib.Path:
    (saved,) = pathlib.Path(os.environ["RELEASE_FILES"]).glob("rollcall-image-*")
    return saved


def image_is_small() -> None:
    size = saved_image().stat().st_size
    assert size < SIZE_LIMIT, f"it has {size / (1 << 20):.1f} MiB"


def image_runs_three_nodes():
    tag = load(saved_image())
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as override:
        json.dump({"services": {node: {"image": tag} for node in NODES}}, override)
        override.flush()
        compose("up", "-d", "--no-build", *NODES, files=("docker-compose.yml", override.name))
    assert run("docker", "ps", "--filter", f"label={Place.label()}", "--format", "{{.Image}}").split() == [tag] * 3
    ports = list(NODES.values())
    eventually("all nodes are ready", lambda: all(map(is_ready, ports)))
    keep_namespace(ports[0])
    assert get(ports[0], "/nacos/v1/ns/instance?serviceName=released&ip=10.0.1.1&port=80", "POST")[0] == 200
    eventually("all nodes have both", lambda: all(has_namespace(port) and listed(port, "released") == 1 for port in ports))
