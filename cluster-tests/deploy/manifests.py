"""Starts compose files like those that people have for Nacos, with our image, a decision on logins, and a volume for a database.

The first line of each file in `manifests/` says what must happen: `# serves`, `# login` if it serves only after a login,
or `# ends: TEXT` for a text in the one message in which the program says why it ends. Further lines may be:

    # port: 8988                                   the main port on this machine, if it is not 8848
    # logs: TEXT                                   a text in the log
    # probe: 8080/v3/console/health/readiness      another path that answers 200
    # closed: 8848/nacos/v1/cs/configs?export=true a path that answers 403
    # exits: 64                                    the exit code, after `ends`

The examples in `deploy/compose/` must serve.
"""

import functools
import json
import pathlib
import re

from engine import ROOT, Place, compose, get, has_namespace, inspect, is_ready, keep_namespace, listed, reasons, run, until

ALL = sorted((pathlib.Path(__file__).parent / "manifests").glob("*.yml")) + sorted(ROOT.glob("deploy/compose/*.yml"))
BY_DNS = pathlib.Path(__file__).parent / "members-by-dns.yml"


def behaves(path):
    """Starts a manifest, and checks what its first lines say."""
    is_example = path.parent.name == "compose"
    facts = [("serves", "")] if is_example else re.findall(r"^# (\w+):? ?(.*)$", path.read_text(), re.M)
    port = int(dict(facts).get("port", 8848))
    logs = functools.partial(compose, "logs", files=[path])
    eventually = functools.partial(until, logs=logs)
    compose("up", "-d", files=[path])
    for fact, text in facts:
        if fact == "serves":
            eventually(f"{path.name} serves", lambda: is_ready(port))
            assert get(port, "/nacos/v1/ns/instance?serviceName=a&ip=10.0.0.1&port=80", "POST")[0] == 200
            eventually(f"{path.name} lists an instance", lambda: listed(port, "a") == 1)
        elif fact == "login":
            eventually(f"{path.name} serves", lambda: is_ready(port) and "setup_secret=" in logs())
            serves_after_login(port, re.search(r"setup_secret=([\w-]+)", logs())[1])
        elif fact == "ends":
            container = compose("ps", "-q", files=[path]).split()[0]
            eventually(f"{path.name} ends", lambda: inspect(container, ".State.Status") == "exited")
            log = run("docker", "logs", container)
            said = reasons(log)
            assert len(said) == 1 and text in log[log.index(said[0]) :], f"want one reason with {text!r}, found {log[-2000:]}"
            assert inspect(container, ".State.ExitCode") not in (0, 101)
        elif fact == "logs":
            eventually(f"{path.name} logs {text!r}", lambda: text in logs())
        elif fact == "exits":
            assert inspect(container, ".State.ExitCode") == int(text)
        elif fact in ("probe", "closed"):
            probe = text.partition("/")
            status, answer = get(int(probe[0]), f"/{probe[2]}")
            assert status == {"probe": 200, "closed": 403}[fact], f"{text}: {status} {answer[:200]}"


def examples_publish_only_on_loopback():
    """Creates the containers from the files as they are, and does not start them."""
    for path in [ROOT / "docker-compose.yml", *ROOT.glob("deploy/compose/*.yml")]:
        project = functools.partial(run, "docker-compose", "-p", Place.project, "-f", str(path))
        project("up", "--no-start", "--no-build")
        ports = [inspect(container, ".HostConfig.PortBindings") or {} for container in project("ps", "-q").split()]
        hosts = {binding["HostIp"] for port in ports for bindings in port.values() for binding in bindings}
        assert hosts == {"127.0.0.1"}, f"{path.name} publishes at {hosts}"
        project("down", "--volumes")


def serves_after_login(port, setup_secret):
    """Creates the first administrator, who then registers an instance."""
    register = "/nacos/v1/ns/instance?serviceName=a&ip=10.0.0.1&port=80"
    assert get(port, register, "POST")[0] == 403
    assert get(port, f"/nacos/v3/auth/user/admin?password=chosen&accessToken={setup_secret}", "POST")[0] == 200
    token = json.loads(get(port, "/nacos/v1/auth/login?username=nacos&password=chosen", "POST")[1])["accessToken"]
    assert get(port, f"{register}&accessToken={token}", "POST")[0] == 200


def members_by_dns_keep_their_data():
    """Members that are known by their addresses alone all get new ones, and lose nothing."""
    ports = [8848, 8858, 8868]

    def in_subnet(subnet, *arguments, check=True):
        return compose(*arguments, files=[BY_DNS], environment={"SUBNET": subnet}, check=check)

    def start(subnet):
        in_subnet(subnet, "up", "-d")
        logs = functools.partial(in_subnet, subnet, "logs", "--tail=30", check=False)
        until(f"all nodes are ready in {subnet}", lambda: all(map(is_ready, ports)), logs)

    start("172.29.1.0/24")
    keep_namespace(8858)
    # No client sends beats for this instance, so it says itself how long it lives.
    metadata = "preserved.heart.beat.timeout=300000,preserved.ip.delete.timeout=600000"
    row = f"serviceName=kept&ip=10.0.0.1&port=80&metadata={metadata}"
    assert get(8848, f"/nacos/v1/ns/instance?{row}", "POST")[0] == 200
    until("all nodes list the instance", lambda: all(listed(port, "kept") == 1 for port in ports))
    in_subnet("172.29.1.0/24", "down")
    start("172.29.2.0/24")
    for port in ports:
        assert listed(port, "kept") == 1, f"the node on port {port} has lost an instance"
        assert has_namespace(port), f"the node on port {port} has lost a namespace"
