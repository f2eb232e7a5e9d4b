"""An application that keeps the last list that it has read or heard. `../README.md` has its commands."""

import asyncio
import os
import sys

from driver import say
from grpc_client import Seen, listed
from grpc_configurations import Heard
from grpc_connections import client, configuration_client


async def main():
    naming, configurations = await client(0), await configuration_client(0)
    read, seen, heard = {}, {}, {}

    async def run(verb, name):
        match verb:
            case "read":
                read[name] = await listed(naming, name)
            case "subscribe":
                seen[name] = await Seen.by(naming, name)
            case "cached":
                return len(await listed(naming, name))
            case "held":
                return len(read.get(name, []) if seen[name].now is None else seen[name].now)
            case "listen":
                heard[name] = await Heard.by(configurations, name)
            case "heard":
                return "".join(heard[name].texts)
            case _:
                raise ValueError(verb)
        return name

    while line := await asyncio.to_thread(sys.stdin.readline):
        verb, *names = line.split()
        say("done " + " ".join([str(await run(verb, name)) for name in names]))
    os._exit(0)


if __name__ == "__main__":
    asyncio.run(main())
