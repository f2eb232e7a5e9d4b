"""Containers of 0.9.0 get the new image one at a time. CLUSTER_TESTS_PREVIOUS_PROGRAM names the program of 0.9.0."""

import functools
import json
import os
import pathlib
import secrets
import tempfile

from engine import Place, compose, get, inspect, is_ready, run, until

FILE = pathlib.Path(__file__).parent / "upgraded.yml"
NODES = {"nacos1": 8848, "nacos2": 8858, "nacos3": 8868}
CONFIGURATION = "/nacos/v1/cs/configs?group=g&dataId="
FORMER = {"IMAGE": "rollcall-former"}
LOGINS = {"NACOS_AUTH_ENABLE": "true", "ROLLCALL_ADMIN_PASSWORD": "chosen-password"}


def build_former_image():
    with tempfile.TemporaryDirectory() as context:
        run("strip", "-o", f"{context}/rollcall", os.environ["CLUSTER_TESTS_PREVIOUS_PROGRAM"])
        pathlib.Path(context, "Dockerfile").write_text("FROM rollcall\nCOPY rollcall /usr/bin/rollcall\n")
        run("docker", "build", "-t", FORMER["IMAGE"], context)


def project(*arguments, variables=None, check=True):
    return compose(*arguments, files=[FILE], environment={"IMAGE": "rollcall"} | (variables or {}), check=check)


eventually = functools.partial(until, logs=lambda: project("logs", "--tail=20", check=False))


class Nodes:
    """Starts three nodes of 0.9.0. Each step ends with a write, and all nodes that run must then serve all writes."""

    def __init__(self, variables):
        self.written, self.login = [], ""
        project("up", "-d", variables=variables | FORMER)
        if password := variables.get("ROLLCALL_ADMIN_PASSWORD"):
            log_in = functools.partial(get, 8848, f"/nacos/v1/auth/login?username=nacos&password={password}", "POST")
            eventually("all nodes are ready", lambda: all(map(is_ready, NODES.values())))
            eventually("the administrator logs in", lambda: log_in()[0] == 200)
            self.login = f"&accessToken={json.loads(log_in()[1])['accessToken']}"
        eventually("all vote", lambda: project("exec", "-T", "nacos1", "rollcall", "store", check=False).count(": votes") == 3)
        self.serve(NODES.values())

    def serve(self, ports):
        def is_done(port, query, method, text):
            return get(port, f"{CONFIGURATION}{query}{self.login}", method) == (200, text)

        for port in ports:
            eventually(f"the node at {port} is ready", functools.partial(is_ready, port))
            name = f"write-{len(self.written)}"
            eventually(f"the node at {port} takes a write", functools.partial(is_done, port, f"{name}&content=a", "POST", "true"))
            self.written.append(name)
        for port in ports:
            for name in self.written:
                eventually(f"the node at {port} has {name}", functools.partial(is_done, port, name, "GET", "a"))

    def restart(self, variables, nodes=NODES):
        for node in nodes:
            project("up", "-d", node, variables=variables)
            self.serve(NODES.values())

    def first_one_refuses(self, variables, *texts):
        project("up", "-d", "nacos1", variables=variables)
        container = project("ps", "-q", "nacos1").strip()
        eventually("the first node ends", lambda: inspect(container, ".State.Status") == "exited")
        log = run("docker", "logs", container)
        assert inspect(container, ".State.ExitCode") == 64 and all(text in log for text in texts), log
        self.serve([8858, 8868])


def open_cluster_is_upgraded_and_taken_back():
    is_open = {"ROLLCALL_AUTH": "off"}
    nodes = Nodes(is_open)
    nodes.first_one_refuses({}, 'auth = "on"', 'auth = "off"', "warn")
    nodes.restart(is_open)
    nodes.restart(is_open | FORMER)


def cluster_with_logins_gets_its_first_secret():
    trust, secret = {"ROLLCALL_TRUST_LISTED_MEMBERS": "true"}, secrets.token_hex(32)
    first, second = "ROLLCALL_CLUSTER_SECRET", "ROLLCALL_SECOND_CLUSTER_SECRET"
    nodes = Nodes(LOGINS | trust)
    nodes.first_one_refuses(LOGINS, "cluster_secret", "trust_listed_members")
    for step in (trust, trust | {second: secret}, trust | {first: secret, second: "no-secret"}, {first: secret}):
        nodes.restart(LOGINS | step)

    # An empty node without logins takes the place of a member. Without the secret, it would get the store.
    project("rm", "--stop", "--force", "nacos3")
    run("docker", "volume", "rm", f"{Place.project}_data3")
    project("up", "-d", "nacos3", variables={"ROLLCALL_AUTH": "off"})
    eventually("the empty node has waited in vain", lambda: "still not ready after gate_limit" in project("logs", "nacos3"))
    nodes.serve([8848, 8858])
    status, text = get(8868, CONFIGURATION + nodes.written[0])
    assert status in (404, 503), f"{status} {text}"
