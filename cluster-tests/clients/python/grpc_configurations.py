"""Scenarios about configurations with the official Python client 2.x and 3.x. `grpc_client.py` runs them."""

import asyncio
import hashlib
import time
from http import HTTPStatus

from v2.nacos import ConfigParam, NacosException

from driver import (
    GROUP,
    HANG,
    LARGE_TEXT,
    OTHER_NAMESPACE,
    PUBLIC,
    RECONNECTED,
    SERVERS,
    SOON,
    TEXTS,
    ask,
    check,
    until_async,
)
from grpc_connections import CLIENT, close_clients, configuration_client

# A client asks the server about a new listener at the next tick of a timer, which may be 5 s away.
LISTENING = SOON + 5
# Number of configurations of one client in `config_many`.
MANY = 200
# Publications that are open at once. The timeout of each includes its wait behind the others.
AT_ONCE = 20


async def store_takes(write, param):
    """Returns the answer to a write. Unless speed is judged, waits while the store is too slow for it."""
    deadline = time.monotonic() + HANG
    while True:
        try:
            return await write(param)
        except NacosException as error:
            if error.error_code != HTTPStatus.SERVICE_UNAVAILABLE or time.monotonic() >= deadline:
                raise
        await asyncio.sleep(0.05)


async def publish(client, data_id, text, **more):
    param = ConfigParam(data_id=data_id, group=GROUP, content=text, **more)
    check(await store_takes(client.publish_config, param), "publishing answered no")


async def remove(client, data_id):
    check(await store_takes(client.remove_config, ConfigParam(data_id=data_id, group=GROUP)), "removing answered no")


async def text_of(client, data_id):
    """Returns the text, which is empty for a missing configuration. The client asks its node."""
    return await client.get_config(ConfigParam(data_id=data_id, group=GROUP))


async def everywhere(clients, data_id, wanted):
    """Waits until the nodes of these clients answer with this text."""

    async def attempt():
        for client in clients:
            found = await text_of(client, data_id)
            check(found == wanted, f"{found[:200]!r}, not {wanted[:200]!r}")

    await until_async(f"{data_id} has its text", SOON, attempt)


class Heard:
    """The texts that a listener heard of."""

    def __init__(self, data_id):
        self.data_id = data_id
        self.texts = []

    async def called(self, namespace, group, data_id, text):
        check((group, data_id) == (GROUP, self.data_id), f"the listener of {self.data_id} heard of {group} {data_id}")
        self.texts.append(text)

    @classmethod
    async def by(cls, client, data_id):
        heard = cls(data_id)
        # The client compares listeners, so it must get the same object again when the listener ends.
        heard.listener = heard.called
        await client.add_listener(data_id, GROUP, heard.listener)
        return heard

    async def until(self, text, within=SOON):
        async def attempt():
            check(self.texts[-1:] == [text], f"it heard of {self.texts}")

        await until_async(f"the listener of {self.data_id} hears of {text!r}", within, attempt)


async def config_publish():
    clients = [await configuration_client(node) for node in range(len(SERVERS))]
    data_id = f"{CLIENT}-publish"
    await everywhere(clients, data_id, "")
    for number, text in enumerate([*TEXTS.values(), LARGE_TEXT]):
        await publish(clients[number % len(clients)], data_id, text)
        await everywhere(clients, data_id, text)
    await remove(clients[1], data_id)
    await everywhere(clients, data_id, "")


async def config_listen():
    publishers = [await configuration_client(node) for node in range(len(SERVERS))]
    # The empty name and `public` are the same namespace.
    listening, witness = await configuration_client(1, ""), await configuration_client(1)
    data_id = f"{CLIENT}-listen"
    heard, told = await Heard.by(listening, data_id), await Heard.by(witness, data_id)
    for number, publisher in enumerate(publishers):
        await publish(publisher, data_id, f"text {number}")
        for one in heard, told:
            await one.until(f"text {number}", LISTENING)
    await remove(publishers[0], data_id)
    for one in heard, told:
        await one.until("")
    await publish(publishers[2], data_id, "it is back")
    for one in heard, told:
        await one.until("it is back")
    await listening.remove_listener(data_id, GROUP, heard.listener)
    calls = len(heard.texts)
    # Another listener at the same node hears of two changes. The first would have reached the removed one by then.
    for text in "one", "two":
        await publish(publishers[0], data_id, text)
        await told.until(text)
    check(len(heard.texts) == calls, f"called after its removal: {heard.texts}")


async def config_many():
    publishers, listening = [await configuration_client(node) for node in (0, 2)], await configuration_client(1)
    data_ids = [f"{CLIENT}-many-{number}" for number in range(MANY)]

    places = asyncio.Semaphore(AT_ONCE)

    async def publish_one(number, text):
        async with places:
            await publish(publishers[number % 2], data_ids[number], f"{text} {data_ids[number]}")

    async def publish_all(text):
        await asyncio.gather(*(publish_one(number, text) for number in range(MANY)))

    await publish_all("old")
    heard = [await Heard.by(listening, data_id) for data_id in data_ids]
    for text in "old", "new":
        for one in heard:
            await one.until(f"{text} {one.data_id}", LISTENING)
        if text == "old":
            await publish_all("new")


async def config_compare_and_swap():
    clients = [await configuration_client(node) for node in range(len(SERVERS))]
    data_id = f"{CLIENT}-swap"
    for text in "one", "two":
        await publish(clients[0], data_id, text)
    old, present = (hashlib.md5(text.encode()).hexdigest() for text in ("one", "two"))
    for client in clients:
        try:
            await publish(client, data_id, "three", cas_md5=old)
        except Exception as error:  # the client has one class for all errors of the server
            check("Cas publish fail" in str(error), f"another error: {error}")
        else:
            raise AssertionError("published with the MD5 of an old text")
    await everywhere(clients, data_id, "two")
    await publish(clients[1], data_id, "three", cas_md5=present)
    await everywhere(clients, data_id, "three")


async def config_namespace():
    data_id = f"{CLIENT}-namespace"
    names = PUBLIC, OTHER_NAMESPACE
    publishers = {name: await configuration_client(0, name) for name in names}
    heard = {name: await Heard.by(await configuration_client(1, name), data_id) for name in names}
    for number in range(2):
        for name in names:
            await publish(publishers[name], data_id, f"{name} {number}")
            await heard[name].until(f"{name} {number}", LISTENING)
    for name in names:
        await everywhere([publishers[name]], data_id, f"{name} 1")
    await remove(publishers[OTHER_NAMESPACE], data_id)
    await heard[OTHER_NAMESPACE].until("")
    await everywhere([publishers[PUBLIC]], data_id, f"{PUBLIC} 1")
    check(heard[PUBLIC].texts == [f"{PUBLIC} 0", f"{PUBLIC} 1"], f"{PUBLIC} heard of {heard[PUBLIC].texts}")


async def config_restart():
    # Clients of only one node would try to reach it as long as it is down.
    await close_clients()
    data_id = f"{CLIENT}-restart"
    publisher = await configuration_client(0)
    # The first client knows only the node that dies, the second all nodes.
    bound = await configuration_client(1)
    heard = [await Heard.by(client, data_id) for client in (bound, await configuration_client())]
    await publish(publisher, data_id, "before")
    for one in heard:
        await one.until("before", LISTENING)
    await asyncio.to_thread(ask, "kill node 1")
    await publish(publisher, data_id, "meanwhile")
    await heard[1].until("meanwhile", RECONNECTED)
    await asyncio.to_thread(ask, "start it again")
    await heard[0].until("meanwhile", RECONNECTED)
    await publish(publisher, data_id, "after")
    for one in heard:
        await one.until("after")


SCENARIOS = {
    "config_publish": config_publish,
    "config_listen": config_listen,
    "config_compare_and_swap": config_compare_and_swap,
    "config_namespace": config_namespace,
}
# Scenarios that kill a node, or whose burst would delay the calls of all others.
ALONE = {"config_many": config_many, "config_restart": config_restart}
