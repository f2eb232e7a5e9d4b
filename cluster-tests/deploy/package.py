"""Tests of the Debian package, in a container with systemd. Needs root.

    scripts/test.sh deploy

The container has a network of its own, and its changes are gone when it ends.
CLUSTER_TESTS_PREVIOUS_PROGRAM names the program of 0.9.0, and CLUSTER_TESTS_REFUSED_PROGRAM that of 0.8.0, which needed no `auth`.
"""

import contextlib
import itertools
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
"""
# At another address of loopback, a node would not read the store that it has created at its installation.
ADDRESSES = [f"192.0.2.{number}" for number in (1, 2, 3)]
OLD, FORMER, NEW = (f"/packages/rollcall_{version}_test.deb" for version in ("0.8.0", "0.9.0", "1.0"))
DROP_IN = "/etc/systemd/system/rollcall.service.d/own.conf"
FETCH = """
import sys, urllib.request
request = urllib.request.Request(sys.argv[1], method=sys.argv[2])
print(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10).read().decode())
"""


def run(*command, environment=None):
    """Nobody answers a question of the command."""
    done = subprocess.run(
        command, cwd=ROOT, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        env={**os.environ, **(environment or {})},
    )  # fmt: skip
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
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        done = subprocess.run([*self.enter, *command], text=True, **streams)
        assert done.returncode != 0, f"{' '.join(command)} succeeded: {done.stdout}"
        return done.stdout

    def get(self, path, method="GET", host="127.0.0.1"):
        """Asks the node, over the network of the container."""
        return run("nsenter", f"--target={self.first}", "--net", sys.executable, "-c", FETCH, f"http://{host}:8848{path}", method)

    def property(self, name):
        return self.run("systemctl", "show", "--value", f"--property={name}", "rollcall")

    def write(self, path, text):
        self.run("sh", "-c", 'mkdir -p "$(dirname "$1")" && printf %s "$2" >"$1"', "sh", path, text)

    def add_setting(self, line):
        self.run("sh", "-c", 'echo "$1" >>"$2"', "sh", line, SETTINGS)

    def shows(self, command, pattern):
        """How often the output of a command of Rollcall has this pattern."""
        return len(re.findall(pattern, self.run("sh", "-c", f"ROLLCALL_CONFIG={SETTINGS} rollcall {command} 2>&1 || true")))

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
    container.run("dpkg", "-i", NEW)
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
    container.add_setting('log_format = "json"')
    former = container.property("MainPID")
    container.run("dpkg", "-i", "/packages/rollcall_1.1_test.deb")
    assert container.property("MainPID") != former, "the former program still runs"
    assert "log_format" in container.run("cat", SETTINGS)
    assert has_data(container)


def leaves_a_node_running_whose_settings_the_new_version_refuses(container):
    former = container.property("MainPID")
    container.add_setting('bind = "0.0.0.0"\nadvertise = "127.0.0.1:8848"')
    said = container.fails("dpkg", "-i", "/packages/rollcall_1.1_test.deb")
    assert 'auth = "off"' in said and "dpkg --configure rollcall" in said, said
    assert container.property("MainPID") == former and has_data(container)
    container.add_setting('auth = "off"')
    container.run("dpkg", "--configure", "rollcall")
    assert container.property("MainPID") != former and has_data(container)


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


def is_refused(machine, *texts):
    """The upgrade from 0.8.0 fails with these texts, and changes nothing."""
    former = machine.property("MainPID")
    said = machine.fails("dpkg", "-i", NEW)
    assert all(text in said for text in texts), said
    assert machine.run("dpkg-query", "--show", "--showformat=${Version} ${Status}", "rollcall") == "0.8.0 install ok installed"
    assert machine.run("rollcall", "--version").startswith("rollcall 0.8.0 ")
    assert (machine.property("MainPID"), machine.property("StatusText")) == (former, "serving")


def is_upgraded(machine):
    former, settings = machine.property("MainPID"), machine.run("cat", SETTINGS)
    machine.run("dpkg", "-i", NEW)
    assert machine.property("MainPID") != former and machine.property("StatusText") == "serving"
    assert machine.run("cat", SETTINGS) == settings


def upgrades_a_loopback_node_of_0_8_0_without_a_question(container):
    container.run("dpkg", "-i", OLD)
    container.get("/nacos/v1/console/namespaces?customNamespaceId=kept&namespaceName=kept", "POST")
    container.add_setting('log_format = "json"')
    is_upgraded(container)
    assert has_data(container)
    container.run("dpkg", "--purge", "rollcall")


def finds_an_open_address_in_the_environment_file_of_the_unit(container):
    container.run("dpkg", "-i", OLD)
    container.write(DROP_IN, "[Service]\nEnvironmentFile=/etc/default/rollcall\n")
    container.write("/etc/default/rollcall", "ROLLCALL_BIND=0.0.0.0\nROLLCALL_ADVERTISE=127.0.0.1:8848\n")
    is_refused(container, 'auth = "on"', 'auth = "off"')
    container.run("rm", DROP_IN)


def keeps_0_8_0_where_a_sample_secret_undoes_logins(container):
    for line in ('bind = "0.0.0.0"', 'advertise = "127.0.0.1:8848"', 'members = "127.0.0.1:8848,127.0.0.1:8858"', 'auth = "on"'):
        container.add_setting(line)
    container.add_setting('cluster_secret = "ThisIsMyCustomSecretKey012345678"')
    is_refused(container, "well-known sample", "trust_listed_members = true")
    container.add_setting("trust_listed_members = true")
    # Without its second member, the node would not become ready.
    container.run("dpkg", "--unpack", NEW)
    container.run("rollcall", "settings", "--config", SETTINGS)
    container.run("dpkg", "--purge", "rollcall")


@contextlib.contextmanager
def three_machines(first, package, more_settings):
    """Follows "Set up three nodes" of the manual. The machines share one network, with an address for each."""
    for address in ADDRESSES:
        run("nsenter", f"--target={first.first}", "--net", "ip", "address", "replace", address, "dev", "lo")
    with contextlib.ExitStack() as stack:
        machines = [first]
        for number in (2, 3):
            machines.append(Container(first.files, number, beside=first))
            stack.callback(machines[-1].end)
        for machine, address in zip(machines, ADDRESSES, strict=True):
            until("the system runs", machine.is_up)
            machine.run("dpkg", "-i", package)
            machine.write("/etc/rollcall/secret", "0123456789abcdef" * 4)
            machine.run("sh", "-c", "chgrp rollcall /etc/rollcall/secret && chmod 640 /etc/rollcall/secret")
            machine.write("/etc/rollcall/members", "".join(f"{member}:8848\n" for member in ADDRESSES))
            machine.write(SETTINGS, MEMBER_SETTINGS.format(address=address) + more_settings)
            machine.run("env", f"ROLLCALL_CONFIG={SETTINGS}", "runuser", "-u", "rollcall", "--", "rollcall", "settings")
            # The next installation needs the port at 127.0.0.1.
            machine.run("systemctl", "stop", "rollcall")
            machine.run("systemctl", "start", "--no-block", "rollcall")
        for machine in machines:
            until("the node serves", lambda machine=machine: machine.property("StatusText") == "serving")
        until("all are up and vote", lambda: all_vote(first))
        yield machines
    first.run("dpkg", "--purge", "rollcall")


def all_vote(machine):
    return machine.shows("members", r" up +(leader|follower) ") == 3


def forms_a_cluster_of_three(first):
    with three_machines(first, NEW, 'auth = "on"\n') as machines:
        assert first.shows("rights add shop 'public:*:*' rw", "^ok$")
        until("the last node has the permission", lambda: machines[-1].shows("rights", "shop"))


def upgrades_a_cluster_of_0_9_0_and_takes_it_back(first):
    """After each step, callers write and read at all nodes."""
    written = []

    def answers(host, query, method, text):
        try:
            return first.get(f"/nacos/v1/cs/configs?group=g&dataId={query}", method, host) == text
        except AssertionError:
            return False

    def all_serve():
        written.append(f"write-{len(written)}")
        until("a write is acknowledged", lambda: answers(ADDRESSES[0], f"{written[-1]}&content=kept", "POST", "true"))
        for host, name in itertools.product(ADDRESSES, written):
            until(f"{host} has {name}", lambda host=host, name=name: answers(host, name, "GET", "kept"))

    with three_machines(first, FORMER, 'auth = "off"\n') as machines:
        all_serve()
        for machine in machines:
            is_upgraded(machine)
            until("all are up and vote", lambda: all_vote(first))
            all_serve()
        assert not first.shows("members", r" 0\.9\.0 "), "a node has the former version"
        for machine in machines:
            machine.run("dpkg", "-i", FORMER)
            until("all are up and vote on the way back", lambda: all_vote(first))
            all_serve()


def make_former_package(into, version, commit, program):
    """Packs the program of a release with the unit, the settings and the scripts of that release."""

    def source(name):
        return run("git", "show", f"{commit}:deploy/debian/{name}") + "\n"

    has_conffile = version == "0.8.0"
    with tempfile.TemporaryDirectory() as scratch:
        root = pathlib.Path(scratch, "root")
        (root / "etc/rollcall").mkdir(parents=True)
        places = {"rollcall.service": UNIT, "sysusers.conf": "/usr/lib/sysusers.d/rollcall.conf"}
        places["rollcall.toml"] = SETTINGS if has_conffile else "/usr/share/rollcall/rollcall.toml"
        for name, place in (places | {script: f"/DEBIAN/{script}" for script in ("postinst", "prerm", "postrm")}).items():
            file = root / place[1:]
            file.parent.mkdir(parents=True, exist_ok=True)
            before, is_sourcing, after = source(name).partition(". ./node-settings.sh\n")
            file.write_text(before + (source("node-settings.sh") if is_sourcing else "") + after)
            file.chmod(0o644 if name in places else 0o755)
        run("install", "-D", "--strip", program, root / "usr/bin/rollcall")
        if has_conffile:
            (root / "DEBIAN/conffiles").write_text(f"{SETTINGS}\n")
        fields = {"Package": "rollcall", "Version": version, "Architecture": run("dpkg", "--print-architecture")}
        fields |= {"Maintainer": "The Rollcall maintainers", "Description": "an earlier release"}
        (root / "DEBIAN/control").write_text("".join(f"{name}: {text}\n" for name, text in fields.items()))
        run("dpkg-deb", "-Znone", "--root-owner-group", "--build", root, pathlib.Path(into, f"rollcall_{version}_test.deb"))


def make_packages(into):
    for version in ("1.0", "1.1"):
        fast = {"DPKG_DEB_COMPRESSOR_TYPE": "gzip", "DPKG_DEB_COMPRESSOR_LEVEL": "1"}
        run("scripts/release.sh", "--program", PROGRAM, "--version", version, "--into", into, environment=fast)
        (package,) = pathlib.Path(into).glob(f"rollcall_{version}_*.deb")
        package.rename(package.with_name(f"rollcall_{version}_test.deb"))


def title(test):
    return test.__name__.replace("0_8_0", "0.8.0").replace("0_9_0", "0.9.0").replace("_", " ")


def main():
    tests = [
        installs, is_hardened, keeps_data_and_settings_when_upgraded,
        leaves_a_node_running_whose_settings_the_new_version_refuses, restarts_a_node_that_hangs,
        ends_with_one_line_for_wrong_settings, keeps_data_when_removed, removes_all_when_purged,
        upgrades_a_loopback_node_of_0_8_0_without_a_question, finds_an_open_address_in_the_environment_file_of_the_unit,
        keeps_0_8_0_where_a_sample_secret_undoes_logins, forms_a_cluster_of_three,
        upgrades_a_cluster_of_0_9_0_and_takes_it_back,
    ]  # fmt: skip
    passed = 0
    with tempfile.TemporaryDirectory(prefix="rollcall-package.") as files:
        make_packages(files)
        make_former_package(files, "0.8.0", "266a2817", os.environ["CLUSTER_TESTS_REFUSED_PROGRAM"])
        make_former_package(files, "0.9.0", "121cf9ae", os.environ["CLUSTER_TESTS_PREVIOUS_PROGRAM"])
        container = Container(files)
        try:
            until("the system runs", container.is_up)
            for test in tests:
                began = time.monotonic()
                test(container)
                passed += 1
                print(f"ok the package {title(test)}, {time.monotonic() - began:.0f} s", flush=True)
        except AssertionError as error:
            # Each test needs the state that the one before has left.
            print(f"FAILED the package {title(tests[passed])}: {error}", flush=True)
        finally:
            container.end()
    print(f"deploy: {passed} passed, {len(tests) - passed} failed")
    sys.exit(passed != len(tests))


main()
