"""Runs the commands of the tests of logins with the official Python client 1.x. `../README.md` lists them."""

import asyncio

from driver import GROUP, addresses, obey
from http_client import Seen, register
from http_configurations import Heard, client, publish


class Session:
    def __init__(self, name):
        self.name = name

    def connect(self, namespace, user=None, password=None):
        self.client = client(0, namespace, username=user, password=password)

    def register(self, service):
        register(self.client, service, "10.9.0.1", heartbeat_interval=1)

    def subscribe(self):
        self.subscriber = Seen(self.client, self.name, poll=1)

    def seen(self):
        return addresses(list(self.subscriber.now.values()))

    def publish(self, data_id, text):
        publish(self.client, data_id, text)

    def read(self):
        return self.client.get_config(self.name, GROUP, no_snapshot=True)

    def listen(self):
        self.listener = Heard(self.client, self.name)

    def heard(self):
        return self.listener.texts


if __name__ == "__main__":
    asyncio.run(obey(Session))
