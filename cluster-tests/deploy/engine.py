"""Docker, compose files and HTTP requests, for the tests of this folder."""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Seconds in which containers must have started, on a busy machine.
PATIENCE = 90
# Options of `docker run`.
OPEN_SINGLE_NODE = ("-e", "MODE=standalone", "-e", "ROLLCALL_AUTH=off")


class Place:
    """What belongs to the tests of this process alone, so that other processes can test at the same time."""

    # Published ports are at this loopback address.
    host = "127.0.0.1"
    # Containers, networks and volumes belong to this compose project.
    project = "test-1"

    @classmethod
    def take(cls, number):
        cls.host, cls.project = f"127.0.0.{number}", f"test-{number}"

    @classmethod
    def label(cls):
        return f"com.docker.compose.project={cls.project}"


def run(*command, check=True, environment=None):
    done = subprocess.run(
        command, cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **(environment or {})}
    )
    if check and done.returncode != 0:
        raise AssertionError(f"{' '.join(command)}: exit code {done.returncode}\n{done.stdout[-4000:]}")
    return done.stdout


def compose(*arguments, files=("docker-compose.yml",), check=True, environment=None):
    """Runs docker-compose with these files, whose ports are published at the address of this process."""
    with tempfile.TemporaryDirectory() as scratch:
        command = ["docker-compose", "-p", Place.project, "--project-directory", str((ROOT / files[0]).parent)]
        for number, file in enumerate(files):
            copy = pathlib.Path(scratch, f"{number}.yml")
            copy.write_text(re.sub(r'"(?:127\.0\.0\.1:)?(\d+:\d+)"', rf'"{Place.host}:\1"', (ROOT / file).read_text()))
            command += ["-f", str(copy)]
        return run(*command, *arguments, check=check, environment=environment)


def start(name, *options):
    """Starts a container without a compose file."""
    run("docker", "run", "-d", "--name", name, "--label", Place.label(), *options)


def clean():
    """Removes all containers, networks and volumes of this process."""
    for kind, listing, removal in [
        ("container", ["ls", "-aq"], ["rm", "-f", "-v"]),
        ("network", ["ls", "-q"], ["rm"]),
        ("volume", ["ls", "-q"], ["rm"]),
    ]:
        found = run("docker", kind, *listing, "--filter", f"label={Place.label()}").split()
        if found:
            run("docker", kind, *removal, *found)


def inspect(name, path):
    """Returns a part of what Docker knows of a container or an image."""
    return json.loads(run("docker", "inspect", "-f", f"{{{{json {path}}}}}", name))


def get(port, path, method="GET"):
    """Returns status and text of an answer; status 0 without an answer."""
    request = urllib.request.Request(f"http://{Place.host}:{port}{path}", method=method)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request, timeout=5) as answer:
            return answer.status, answer.read().decode(errors="replace")
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError:
        return 0, ""


def is_ready(port):
    return get(port, "/nacos/v2/console/health/readiness")[0] == 200


def listed(port, service):
    """Returns the number of instances that a node lists, or None when the node does not answer with a list."""
    status, text = get(port, f"/nacos/v1/ns/instance/list?serviceName={service}")
    return len(json.loads(text)["hosts"]) if status == 200 else None


def until(what, condition, logs=lambda: "", patience=PATIENCE):
    """Waits for a condition. `logs` returns what helps to understand a failure."""
    end = time.monotonic() + patience
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"not within {patience} s: {what}\n{logs()[-6000:]}")
        time.sleep(0.2)


def keep_namespace(port):
    """Creates a namespace, which must never be lost from then on."""
    status, text = get(port, "/nacos/v1/console/namespaces?customNamespaceId=kept&namespaceName=kept", "POST")
    assert status == 200, f"{status} {text}"


def has_namespace(port):
    return '"kept"' in get(port, "/nacos/v1/console/namespaces")[1]


def reasons(log):
    """The lines in which the program says why it ends."""
    return [line for line in log.splitlines() if "rollcall: " in line]
