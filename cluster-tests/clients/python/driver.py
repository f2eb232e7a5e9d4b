"""Shared by the scenario programs in this folder: messages to the caller, waiting, providers in separate processes, and
the data of the scenarios.

    PROGRAM SERVERS SCRATCH                    runs the scenarios
    PROGRAM SERVERS SCRATCH hold SERVICE...    registers these services until standard input ends
    PROGRAM SERVERS SCRATCH watch SERVICE...   prints `listed SERVICE COUNT` for each list that it gets, until the same

SERVERS are main addresses separated by commas. SCRATCH is a folder for files of the clients. The program prints
`ok NAME`, `FAILED NAME: reason` or `without NAME: reason` for each scenario. A line that begins with `? ` asks the caller
to change the cluster. The caller answers with a line `done` on standard input.
"""

import asyncio
import json
import os
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor

SERVERS, SCRATCH = sys.argv[1].split(","), sys.argv[2]
GROUP = "DEFAULT_GROUP"
PUBLIC = "public"

# Seconds in which a change must reach every client.
SOON = 10
# Seconds in which a client must have found another node. The clients wait some seconds between their attempts.
RECONNECTED = 40
# Shortest deadline where a slow machine must fail no test, as in `cluster_tests::speed`.
HANG = 60 if os.environ.get("CLUSTER_TESTS_JUDGE_SPEED") == "false" else 0
# Longest time of a scenario, in seconds.
PATIENCE = 120 + HANG

ODD_GROUP = "G_1-a.b:c"
OTHER_NAMESPACE = "7b0b4c1e-blue"
WEIGHTS = (0.0, 0.25, 99.5)
METADATA = {
    "plain": "value",
    "名字": "服务 \U0001F980",
    'quote"d': "it's \"so\"",
    "back\\slash": "C:\\new\\",
    "json": '{"a": [1, null, {"b": "c"}]}',
    "lines": "a\nb\r\nc\td",
    "separators": "a@@b#c,d;e=f&g?h%20+/|:",
    "empty": "",
}

# Texts that a configuration must keep to the byte.
TEXTS = {
    "unicode": "名字: 服务 \U0001F980 \u00e9 e\u0301 \u202eabc",
    "quotes": """it's: "so" \\"x\\" \\n %20 %25 + & = ; # <a href='b'>&amp;</a> ${a:b} {{c}}""",
    "white space": "\t a \u00a0\u1680\u2003\u2028\u2029\u202f\u205f\u3000\ufeff\x0b\x0c\x85 b \t ",
    "line ends": "\n\n\r\na: 1\r\n\r\n\n\rb: 2\n   \n",
}
# About 200 KiB.
LARGE_TEXT = "".join(f"key.{number:05}=größe {number:05} \U0001F980\n" for number in range(7300))


def dubbo_names(client):
    """Names that Dubbo gives to the services of an interface, with and without a group."""
    return [f"providers:com.example.{client}.Api:1.0.0:", f"providers:com.example.{client}.Api:1.0.0:orders"]


def say(line):
    print(line.replace("\n", " "), flush=True)


def ask(what):
    """Asks the caller to change the cluster, and waits until this is done."""
    say("? " + what)
    answer = sys.stdin.readline().strip()
    check(answer == "done", f"asked to {what}, the answer was {answer!r}")


def check(condition, text):
    if not condition:
        raise AssertionError(text)


def check_fields(instance, **wanted):
    """Checks these fields of an instance, which is a dict."""
    found = {name: instance.get(name) for name in wanted}
    check(found == wanted, f"{found}, not {wanted}")


def until(what, within, attempt):
    """Repeats `attempt` until it succeeds, and returns its result."""
    deadline = time.monotonic() + within
    while True:
        try:
            return attempt()
        except Exception as error:  # whatever the client raises
            if time.monotonic() > deadline:
                raise AssertionError(f"not within {within} s: {what}: {error!r}") from error
        time.sleep(0.05)


async def until_async(what, within, attempt):
    """As `until`, for coroutines. They share one thread, so each waits for at least `HANG`."""
    within = max(within, HANG)
    deadline = time.monotonic() + within
    while True:
        try:
            return await attempt()
        except Exception as error:
            if time.monotonic() > deadline:
                raise AssertionError(f"not within {within} s: {what}: {error!r}") from error
        await asyncio.sleep(0.05)


def addresses(instances):
    """Returns `ip:port` of each instance, in order. Instances are dicts."""
    return sorted(f"{i['ip']}:{i['port']}" for i in instances)


def served(server, service, group=GROUP, namespace=PUBLIC):
    """Queries a node over HTTP, because clients answer from caches."""
    query = urllib.parse.urlencode({"serviceName": service, "groupName": group, "namespaceId": namespace})
    with urllib.request.urlopen(f"http://{server}/nacos/v1/ns/instance/list?{query}", timeout=SOON) as answer:
        return json.load(answer)["hosts"]


def served_by_the_living(service):
    """Returns the lists of the nodes that can be reached: at least two of three."""
    lists = []
    for server in SERVERS:
        try:
            lists.append(served(server, service))
        except OSError:  # `URLError` is one too
            pass
    check(len(lists) >= 2, f"only {len(lists)} nodes answer")
    return lists


def check_listed(address, lists):
    check(all(address in addresses(now) for now in lists), f"a live instance is missing: {lists}")


class Held:
    """A provider in a separate process: this program, started with `hold`."""

    def __init__(self, *services):
        command = [sys.executable, sys.argv[0], sys.argv[1], SCRATCH, "hold", *services]
        # The process ends when its standard input ends, so that no process remains.
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE)

    def kill(self):
        """Ends the process by SIGKILL, so that it cannot deregister."""
        self.process.kill()
        self.process.wait()


def services_to(verb):
    """Returns the services after `hold` or `watch` in the arguments, if any."""
    return sys.argv[4:] if sys.argv[3:4] == [verb] else []


async def run(scenarios, alone, without):
    """Runs scenarios, which are functions or coroutines by name. All run at the same time, except those in `alone`,
    which run one after another at the end. `without` has reasons for missing scenarios. Returns the exit code."""
    for name, reason in without.items():
        say(f"without {name}: {reason}")
    # A thread for each scenario that is not a coroutine, and some for their requests.
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(2 * len(scenarios)))
    # Emulated nodes are too slow for all of them together.
    if os.environ.get("SCENARIOS_ONE_AT_A_TIME"):
        scenarios, alone = {}, scenarios | alone
    good = list(await asyncio.gather(*(one(name, scenario) for name, scenario in scenarios.items())))
    for name, scenario in alone.items():
        good.append(await one(name, scenario))
    return 0 if all(good) else 1


async def one(name, scenario):
    """Runs a scenario with a time limit. Returns True when it passed."""
    running = scenario() if asyncio.iscoroutinefunction(scenario) else asyncio.to_thread(scenario)
    try:
        await asyncio.wait_for(running, PATIENCE)
    except Exception as error:
        say(f"FAILED {name}: {type(error).__name__}: {error}")
        return False
    say(f"ok {name}")
    return True


async def obey(new_session):
    """Runs the commands on standard input, then ends the process. Calls the method of a session that the verb names."""
    sessions = {}
    while line := await asyncio.to_thread(sys.stdin.readline):
        verb, name, *arguments = line.split()
        try:
            answer = getattr(sessions.setdefault(name, new_session(name)), verb)(*arguments)
            say(f"done {await answer if asyncio.iscoroutine(answer) else answer}")
        except Exception as error:
            say(f"error {error!r}")
    os._exit(0)


def main(hold, scenarios, alone, without, watch=None):
    """Runs the action in the arguments and ends the process, without waiting for tasks and threads of the clients.
    `hold` is a coroutine that registers services, and `watch` a coroutine that subscribes to them."""

    async def until_told(begin, services):
        await begin(services)
        await asyncio.to_thread(sys.stdin.read)
        return 0

    if held := services_to("hold"):
        code = asyncio.run(until_told(hold, held))
    elif watched := services_to("watch"):
        code = asyncio.run(until_told(watch, watched))
    else:
        code = asyncio.run(run(scenarios, alone, without))
    sys.stdout.flush()
    os._exit(code)
