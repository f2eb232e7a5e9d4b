"""Tests of the Debian package, in a container with systemd. Needs root.

    scripts/test.sh deploy

The container has a network of its own, and its changes are gone when it ends.
"""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The directory of a Debian with systemd, and the program to pack.
SYSTEM, PROGRAM = sys.argv[1:]
# Seconds for anything that must happen, on a busy machine.
PATIENCE = 90
SETTINGS = "/etc/rollcall/rollcall.toml"
UNIT = "/usr/lib/systemd/system/rollcall.service"
MEMBER_SETTINGS = """
data_dir = "/var/lib/rollcall"
bind = "{address}"
advertise = "{address}:8848"
member_file = "/etc/rollcall/members"
cluster_secret_file = "/etc/rollcall/secret"
auth = "on"
"""
FETCH = """
import sys, urllib.request
request = urllib.request.Request("http://127.0.0.1:8848" + sys.argv[1], method=sys.argv[2])
print(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10).read().decode())
"""


def run(*command, environment=None):
    done = subprocess.run(
        command, cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **(environment or {})}
    )
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))}: exit code {done.returncode}\n{done.stdout[-4000:]}")
    return done.stdout.strip()


def until(what, condition):
    end = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"not within {PATIENCE} s: {what}")
        time.sleep(0.1)


class Container:
    """A running Debian. systemd is its first process. It shares the network of the container `beside`."""

    def __init__(self, files, number=1, beside=None):
        self.files = files
        name = f"rollcall-{os.getpid()}-{number}"
        network = f"--network-namespace-path=/proc/{beside.first}/ns/net" if beside else "--private-network"
        command = [
            "systemd-nspawn", "--quiet", "--boot", "--volatile=overlay", f"--directory={SYSTEM}", f"--bind-ro={files}:/packages",
            network, "--link-journal=no", "--register=no", "--console=pipe", f"--machine={name}",
        ]
        if not pathlib.Path("/run/systemd/system").exists():
            # No systemd of this machine gives the container control groups, so it gets some here.
            command.append("--keep-unit")
            self.groups = [group for group in own_groups(name) if group.parent.exists()]
        else:
            self.groups = []
        for group in self.groups:
            group.mkdir()
        enter = "".join(f"echo $$ >{group}/cgroup.procs; " for group in self.groups)
        self.log = tempfile.TemporaryFile()
        self.process = subprocess.Popen(
            ["sh", "-c", enter + 'exec "$@"', "sh", *command], stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log
        )
        self.first = None
        until("the container starts", self.has_started)
        self.enter = ["nsenter", f"--target={self.first}", "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd"]

    def has_started(self):
        if self.process.poll() is not None:
            self.log.seek(0)
            raise AssertionError(f"the container ended: {self.log.read().decode()[-4000:]}")
        children = pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        for child in children:
            if pathlib.Path(f"/proc/{child}/comm").read_text().strip() == "systemd":
                self.first = child
        return self.first is not None

    def run(self, *command, **options):
        return run(*self.enter, *command, **options)

    def is_up(self):
        state = subprocess.run([*self.enter, "systemctl", "is-system-running"], capture_output=True, text=True).stdout
        return state.strip() in ("running", "degraded")

    def fails(self, *command):
        """Runs a command that must fail. Returns its output."""
        done = subprocess.run([*self.enter, *command], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode != 0, f"{' '.join(command)} succeeded: {done.stdout}"
        return done.stdout

    def get(self, path, method="GET"):
        """Asks the node, over the network of the container."""
        return run("nsenter", f"--target={self.first}", "--net", sys.executable, "-c", FETCH, path, method)

    def property(self, name):
        return self.run("systemctl", "show", "--value", f"--property={name}", "rollcall")

    def write(self, path, text):
        self.run("sh", "-c", 'mkdir -p "$(dirname "$1")" && printf %s "$2" >"$1"', "sh", path, text)

    def end(self):
        # All processes of the container end with the first one.
        os.kill(int(self.first), signal.SIGKILL)
        self.process.wait()
        for group in self.groups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)


def own_groups(container):
    """Control groups for a container, one in each hierarchy that systemd uses."""
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, name, path = line.split(":", 2)
        folder = {"name=systemd": "systemd", "": "unified"}.get(name)
        if folder:
            yield pathlib.Path(f"/sys/fs/cgroup/{folder}{path}") / container


def has_data(container):
    return "kept" in container.get("/nacos/v1/console/namespaces")


def installs(container):
    container.run("dpkg", "-i", "/packages/rollcall_1.0_test.deb")
    # The installation ends when the node serves.
    assert container.property("ActiveState") == "active"
    assert container.property("StatusText") == "serving"
    assert container.run("stat", "-c", "%U %a", "/var/lib/rollcall") == "rollcall 700"
    assert container.run("stat", "-c", "%G %a", "/etc/rollcall") == "rollcall 750"
    assert container.run("stat", "-c", "%U", f"/proc/{container.property('MainPID')}") == "rollcall"
    assert container.run("dpkg-query", "--show", "--showformat=${Recommends}", "rollcall") == "ca-certificates"
    container.get("/nacos/v1/console/namespaces?customNamespaceId=kept&namespaceName=kept", "POST")
    assert has_data(container)


def is_hardened(container):
    problems = container.run("systemd-analyze", "verify", UNIT)
    assert not problems, problems
    # The threshold is ten times the greatest exposure, from 0 to 100.
    print(container.run("systemd-analyze", "security", "--offline=yes", "--threshold=20", "--no-pager", UNIT).splitlines()[-1])


def keeps_data_and_settings_when_upgraded(container):
    container.run("sh", "-c", f"echo 'log_format = \"json\"' >>{SETTINGS}")
    former = container.property("MainPID")
    container.run("dpkg", "-i", "/packages/rollcall_1.1_test.deb")
    assert container.property("MainPID") != former, "the former program still runs"
    assert "log_format" in container.run("cat", SETTINGS)
    assert has_data(container)


def restarts_a_node_that_hangs(container):
    container.write("/run/systemd/system/rollcall.service.d/test.conf", "[Service]\nWatchdogSec=2s\nLimitCORE=0\n")
    container.run("systemctl", "daemon-reload")
    container.run("systemctl", "restart", "rollcall")
    hanging = container.property("MainPID")
    container.run("systemctl", "kill", "--kill-whom=main", "--signal=STOP", "rollcall")
    until("a node that hangs is restarted", lambda: container.property("MainPID") not in (hanging, "0"))
    until("it serves again", lambda: container.property("ActiveState") == "active")
    assert "watchdog" in container.run("journalctl", "--unit=rollcall", "--no-pager").lower()


def ends_with_one_line_for_wrong_settings(container):
    settings = container.run("cat", SETTINGS)
    container.write(SETTINGS, 'port = "front door"\n')
    container.fails("systemctl", "restart", "rollcall")
    assert container.property("ActiveState") == "failed", "systemd starts the node again and again"
    assert 'port (file /etc/rollcall/rollcall.toml): "front door" is no' in container.run("journalctl", "--unit=rollcall", "-n10")
    container.write(SETTINGS, settings + "\n")
    container.run("systemctl", "restart", "rollcall")
    assert has_data(container)


def keeps_data_when_removed(container):
    container.run("dpkg", "--remove", "rollcall")
    assert container.property("ActiveState") == "inactive"
    container.run("dpkg", "-i", "/packages/rollcall_1.1_test.deb")
    assert has_data(container)


def removes_all_when_purged(container):
    container.run("dpkg", "--purge", "rollcall")
    left = "ls -d /var/lib/rollcall /etc/rollcall /usr/share/doc/rollcall /etc/systemd/system/*/rollcall.service 2>&1 | grep -v 'No such file' || true"
    assert container.run("sh", "-c", left) == ""


def forms_a_cluster_of_three(first):
    """Follows "Set up three nodes" of the manual. The machines share one network, with an address for each."""
    # At another address of loopback, a node would not read the store that it has created at its installation.
    addresses = [f"192.0.2.{number}" for number in (1, 2, 3)]
    for address in addresses:
        run("nsenter", f"--target={first.first}", "--net", "ip", "address", "add", address, "dev", "lo")
    with contextlib.ExitStack() as stack:
        machines = [first]
        for number in (2, 3):
            machines.append(Container(first.files, number, beside=first))
            stack.callback(machines[-1].end)
        for machine, address in zip(machines, addresses, strict=True):
            until("the system runs", machine.is_up)
            machine.run("dpkg", "-i", "/packages/rollcall_1.0_test.deb")
            machine.write("/etc/rollcall/secret", "0123456789abcdef" * 4)
            machine.run("sh", "-c", "chgrp rollcall /etc/rollcall/secret && chmod 640 /etc/rollcall/secret")
            machine.write("/etc/rollcall/members", "".join(f"{member}:8848\n" for member in addresses))
            machine.write(SETTINGS, MEMBER_SETTINGS.format(address=address))
            # The next installation needs the port at 127.0.0.1.
            machine.run("systemctl", "stop", "rollcall")
            machine.run("systemctl", "start", "--no-block", "rollcall")
        for machine in machines:
            until("the node serves", lambda machine=machine: machine.property("StatusText") == "serving")

        def shows(machine, command, text):
            line = f"ROLLCALL_CONFIG={SETTINGS} rollcall {command} 2>&1 || true"
            return len(re.findall(text, machine.run("sh", "-c", line)))

        until("all are up and vote", lambda: shows(first, "members", r" up +(leader|follower) ") == 3)
        assert shows(first, "rights add shop 'public:*:*' rw", "^ok$")
        until("the last node has the permission", lambda: shows(machines[-1], "rights", "shop"))


def make_packages(into):
    for version in ("1.0", "1.1"):
        fast = {"DPKG_DEB_COMPRESSOR_TYPE": "gzip", "DPKG_DEB_COMPRESSOR_LEVEL": "1"}
        run("scripts/release.sh", "--program", PROGRAM, "--version", version, "--into", into, environment=fast)
        (package,) = pathlib.Path(into).glob(f"rollcall_{version}_*.deb")
        package.rename(package.with_name(f"rollcall_{version}_test.deb"))


def main():
    tests = [
        installs, is_hardened, keeps_data_and_settings_when_upgraded, restarts_a_node_that_hangs,
        ends_with_one_line_for_wrong_settings, keeps_data_when_removed, removes_all_when_purged, forms_a_cluster_of_three,
    ]  # fmt: skip
    passed = 0
    with tempfile.TemporaryDirectory(prefix="rollcall-package.") as files:
        make_packages(files)
        container = Container(files)
        try:
            until("the system runs", container.is_up)
            for test in tests:
                began = time.monotonic()
                test(container)
                passed += 1
                print(f"ok the package {test.__name__.replace('_', ' ')}, {time.monotonic() - began:.0f} s", flush=True)
        except AssertionError as error:
            # Each test needs the state that the one before has left.
            print(f"FAILED the package {tests[passed].__name__.replace('_', ' ')}: {error}", flush=True)
        finally:
            container.end()
    print(f"deploy: {passed} passed, {len(tests) - passed} failed")
    sys.exit(passed != len(tests))


main()
