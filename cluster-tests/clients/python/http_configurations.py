"""Scenarios about configurations with the official Python client 1.x, which waits for changes with long polls.
`http_client.py` runs them."""

import ctypes
import multiprocessing
import os
import signal
import tempfile
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import nacos

from driver import (
    GROUP,
    LARGE_TEXT,
    OTHER_NAMESPACE,
    PUBLIC,
    RECONNECTED,
    SCRATCH,
    SERVERS,
    SOON,
    TEXTS,
    ask,
    check,
    until,
)

CLIENT = "py1"
# Length of a long poll in seconds, the shortest that a server grants. The client asks for further configurations only
# with its next poll.
POLL = 10
# Number of configurations of one client in `config_many`.
MANY = 200
# 90 KB, which the client sends as 250 KB in the query.
CHINESE_TEXT = "".join(f"{number:04}=订单服务的配置说明与注意事项很长的一行\n" for number in range(1430))
END_WITH_PARENT = 1  # PR_SET_PDEATHSIG


def end_with_parent():
    """Ends this process when the thread ends that started it."""
    ctypes.CDLL(None).prctl(END_WITH_PARENT, signal.SIGKILL)


# Each client with a listener starts a process that keeps the names of its configurations, and never ends it.
# Only a forked one can be tied to this process.
multiprocessing.set_start_method("fork")
os.register_at_fork(after_in_child=end_with_parent)


def client(first=0, namespace=PUBLIC, **more):
    """Creates a client that begins with this node and uses the next one after a failure. It has its own copies."""
    servers = SERVERS[first:] + SERVERS[:first]
    new = nacos.NacosClient(",".join(servers), namespace=namespace, logDir=os.path.join(SCRATCH, "log"), **more)
    copies = tempfile.mkdtemp(prefix="copies-", dir=SCRATCH)
    new.set_options(pulling_timeout=POLL, snapshot_base=copies, failover_base=os.path.join(copies, "failover"))
    return new


def publish(publisher, data_id, text):
    check(publisher.publish_config(data_id, GROUP, text), "publishing answered no")


def publish_large(data_id, text):
    """Publishes a text without the client, whose request line has room for 512 KiB only."""
    form = urllib.parse.urlencode({"dataId": data_id, "group": GROUP, "content": text}).encode()
    with urllib.request.urlopen(f"http://{SERVERS[0]}/nacos/v1/cs/configs", form, timeout=SOON) as answer:
        check(answer.read() == b"true", "publishing answered no")


def remove(publisher, data_id):
    check(publisher.remove_config(data_id, GROUP), "removing answered no")


def everywhere(data_id, wanted, namespace=PUBLIC):
    """Waits until every node answers with this text, or with none."""
    until_read([client(node, namespace) for node in range(len(SERVERS))], data_id, wanted)


def until_read(readers, data_id, wanted):
    """Waits until these clients get this text, or none."""

    def attempt():
        for reader in readers:
            found = reader.get_config(data_id, GROUP, no_snapshot=True)
            check(found == wanted, f"{found and found[:200]!r}, not {wanted and wanted[:200]!r}")

    until(f"{data_id} has its text", SOON, attempt)


class Heard:
    """The texts that a listener heard of."""

    def __init__(self, listening, data_id):
        self.data_id = data_id
        self.texts = []
        # The client compares listeners, so it must get the same object again when the listener ends.
        self.listener = self.called
        listening.add_config_watcher(data_id, GROUP, self.listener)

    def called(self, change):
        self.texts.append(change["content"])

    def until(self, text, within=SOON):
        def attempt():
            check(self.texts[-1:] == [text], f"it heard of {self.texts}")

        until(f"the listener of {self.data_id} hears of {text!r}", within, attempt)


def config_publish():
    data_id = f"{CLIENT}-publish"
    everywhere(data_id, None)
    for number, text in enumerate(TEXTS.values()):
        publish(client(number % len(SERVERS)), data_id, text)
        everywhere(data_id, text)
    publish(client(), data_id, CHINESE_TEXT)
    everywhere(data_id, CHINESE_TEXT)
    publish_large(data_id, LARGE_TEXT)
    everywhere(data_id, LARGE_TEXT)
    remove(client(1), data_id)
    everywhere(data_id, None)


def config_listen():
    publishers = [client(node) for node in range(len(SERVERS))]
    # No name and `public` are the same namespace.
    listening, witness = client(1, None), client(1)
    data_id = f"{CLIENT}-listen"
    heard, told = Heard(listening, data_id), Heard(witness, data_id)
    for number, publisher in enumerate(publishers):
        publish(publisher, data_id, f"text {number}")
        for one in heard, told:
            one.until(f"text {number}")
    remove(publishers[0], data_id)
    for one in heard, told:
        one.until(None)
    publish(publishers[2], data_id, "it is back")
    for one in heard, told:
        one.until("it is back")
    listening.remove_config_watcher(data_id, GROUP, heard.listener)
    calls = len(heard.texts)
    # Another listener at the same node hears of two changes. The first would have reached the removed one by then.
    for text in "one", "two":
        publish(publishers[0], data_id, text)
        told.until(text)
    check(len(heard.texts) == calls, f"called after its removal: {heard.texts}")


def config_many():
    publishers, listening = [client(0), client(2)], client(1)
    data_ids = [f"{CLIENT}-many-{number}" for number in range(MANY)]

    def publish_all(text):
        with ThreadPoolExecutor(20) as threads:
            jobs = [
                threads.submit(publish, publishers[number % 2], data_id, f"{text} {data_id}")
                for number, data_id in enumerate(data_ids)
            ]
            for job in jobs:
                job.result()

    publish_all("old")
    for data_id in data_ids:
        until_read([listening], data_id, f"old {data_id}")
    heard = [Heard(listening, data_id) for data_id in data_ids]
    publish_all("new")
    for one in heard:
        one.until(f"new {one.data_id}", POLL + SOON)


def config_namespace():
    data_id = f"{CLIENT}-namespace"
    names = PUBLIC, OTHER_NAMESPACE
    publishers = {name: client(0, name) for name in names}
    heard = {name: Heard(client(1, name), data_id) for name in names}
    for number in range(2):
        for name in names:
            publish(publishers[name], data_id, f"{name} {number}")
            heard[name].until(f"{name} {number}")
    for name in names:
        everywhere(data_id, f"{name} 1", name)
    remove(publishers[OTHER_NAMESPACE], data_id)
    heard[OTHER_NAMESPACE].until(None)
    everywhere(data_id, f"{PUBLIC} 1")
    check(heard[PUBLIC].texts == [f"{PUBLIC} 0", f"{PUBLIC} 1"], f"{PUBLIC} heard of {heard[PUBLIC].texts}")


def config_restart():
    data_id, publisher = f"{CLIENT}-restart", client(0)
    heard = Heard(client(1), data_id)
    publish(publisher, data_id, "before")
    heard.until("before")
    ask("kill node 1")
    publish(publisher, data_id, "meanwhile")
    heard.until("meanwhile", RECONNECTED)
    ask("start it again")
    publish(client(1), data_id, "after")
    heard.until("after")


SCENARIOS = {
    "config_publish": config_publish,
    "config_listen": config_listen,
    "config_many": config_many,
    "config_namespace": config_namespace,
}
# Scenarios that kill a node.
ALONE = {"config_restart": config_restart}
