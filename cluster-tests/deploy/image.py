"""Tests of the image itself: its size, and what it tells Docker."""

import subprocess

from engine import OPEN_SINGLE_NODE, Place, get, inspect, is_ready, run, start, until

# Largest compressed size of the image, in bytes. The tools for health checks take 11 MB of it.
SIZE_LIMIT = 38 << 20


def is_small():
    save = subprocess.Popen(["docker", "save", "rollcall"], stdout=subprocess.PIPE)
    packed = subprocess.run(["gzip", "-1"], stdin=save.stdout, stdout=subprocess.PIPE, check=True).stdout
    print(f"the image has {len(packed) / (1 << 20):.1f} MiB, compressed")
    assert len(packed) < SIZE_LIMIT


def has_the_notices_of_its_packages():
    listed = run("docker", "run", "--rm", "--entrypoint", "sh", "rollcall", "-c", "cd /usr/share/doc && ls */copyright")
    packages = {path.removesuffix("/copyright") for path in listed.split()}
    assert packages >= {"bash", "busybox", "curl", "netcat-openbsd", "libc6", "libgcc-s1", "libssl3", "libgnutls30"}, packages
    assert not packages & {"dpkg", "perl-base"}, packages


def names_its_commit():
    commit = run("git", "rev-parse", "--short=12", "HEAD").strip()
    version = run("docker", "run", "--rm", "rollcall", "--version")
    assert f"(commit {commit})" in version, f"the clone is at {commit}, and the program says {version}"


def has_the_public_authorities(image="rollcall"):
    run("docker", "create", "--name", f"authorities-{Place.project}", "--label", Place.label(), image)
    archive = run("docker", "cp", f"authorities-{Place.project}:/etc/ssl/certs/ca-certificates.crt", "-")
    assert archive.count("BEGIN CERTIFICATE") > 100


def tells_docker_how_to_treat_it(image="rollcall"):
    """Checks labels, ports, user and volume, and that the health check and the stop signal do what they should."""
    config = inspect(image, ".Config")
    labels = {name.removeprefix("org.opencontainers.image."): text for name, text in config["Labels"].items()}
    assert labels["title"] == "Rollcall" and labels["licenses"] == "Apache-2.0" and labels["description"], labels
    assert set(config["ExposedPorts"]) == {"8848/tcp", "9848/tcp", "9849/tcp", "8080/tcp"}, config["ExposedPorts"]
    assert list(config["Volumes"]) == ["/home/nacos/data"], config["Volumes"]
    assert config["User"] == "10001:0", config["User"]
    assert not [variable for variable in config["Env"] if "AUTH" in variable], "the image decides on logins"
    assert config["StopSignal"] == "SIGTERM", config["StopSignal"]

    assert f"rollcall {labels['version']} " in run("docker", "run", "--rm", image, "--version"), labels

    name = f"healthy-{Place.project}"
    start(name, "--read-only", "--user", "20002:0", *OPEN_SINGLE_NODE, "-p", f"{Place.host}:8848:8848", image)
    until("Docker calls the container healthy", lambda: inspect(name, ".State.Health.Status") == "healthy")
    assert is_ready(8848)
    assert get(8848, "/nacos/actuator/health")[0] == 200
    run("docker", "stop", "--time", "60", name)
    state = inspect(name, ".State")
    assert state["ExitCode"] == 0 and "ended" in run("docker", "logs", name), state
