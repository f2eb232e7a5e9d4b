"""Volumes that a node cannot use: it says what to do, ends, and leaves the data alone however often it starts."""

from engine import OPEN_SINGLE_NODE, Place, has_namespace, inspect, is_ready, keep_namespace, reasons, run, start, until

DATA = "/home/nacos/data"
USER = 10001


def volume(name, size):
    """Creates a volume with this size in memory, and a container that keeps it."""
    options = f"size={size},uid={USER},gid=0,mode=775"
    kind = ("-o", "type=tmpfs", "-o", "device=tmpfs", "-o", f"o={options}")
    run("docker", "volume", "create", "--label", Place.label(), *kind, name)
    start(f"keeper-{name}", "-v", f"{name}:{DATA}", "debian:bookworm-slim", "sleep", "600")


def fill(name):
    run("docker", "exec", f"keeper-{name}", "dd", "if=/dev/zero", f"of={DATA}/filler", "bs=4k", check=False)


def start_node(mount, *options):
    run("docker", "rm", "-f", "node", check=False)
    start("node", *OPEN_SINGLE_NODE, "-p", f"{Place.host}:8848:8848", "-v", mount, *options, "rollcall")


def logs():
    return run("docker", "logs", "node")


def keeps_failing(mount, text, *options):
    """Starts a node three times, as an orchestrator does, and checks the reason that it names."""
    start_node(mount, *options, "--restart", "on-failure:2")
    until("the node ends three times", lambda: inspect("node", ".RestartCount") == 2 and inspect("node", ".State.Status") == "exited", logs)
    said = reasons(logs())
    assert len(said) == 3 and all(text in line for line in said), f"want three lines with {text!r}, found {said}"
    assert inspect("node", ".State.ExitCode") == 1


def serves_with_its_data(mount):
    start_node(mount)
    until("the node serves", lambda: is_ready(8848), logs)
    assert has_namespace(8848), f"the namespace is lost\n{logs()}"


def that_fail_lose_nothing():
    volume("used", "8m")
    volume("full", "1m")
    fill("full")
    keeps_failing(f"full:{DATA}", "the node needs room")

    start_node(f"used:{DATA}")
    until("the node serves", lambda: is_ready(8848), logs)
    keep_namespace(8848)
    run("docker", "stop", "node")
    keeps_failing(f"used:{DATA}:ro", "Mount the volume so that it can be written")
    keeps_failing(f"used:{DATA}", "Give the user 12345 this right", "--user", "12345:12345")
    serves_with_its_data(f"used:{DATA}")

    # A node that has its files already serves from a full volume, and loses nothing of what it had.
    run("docker", "stop", "node")
    fill("used")
    for _ in range(3):
        serves_with_its_data(f"used:{DATA}")
        run("docker", "kill", "node")
    run("docker", "exec", "keeper-used", "rm", f"{DATA}/filler")
    serves_with_its_data(f"used:{DATA}")
