"""MCP servers and agents with the official SDK and admin SDK. Nodes 1 and 2 serve all but the scenario `restart`."""

import asyncio
import os

from a2a.types import AgentCard
from driver import SCRATCH, SERVERS, SOON, ask, check, main, until_async
from maintainer.ai.nacos_ai_maintainer_service import NacosAIMaintainerService
from v2.nacos import ClientConfigBuilder, GRPCConfig, NacosException
from v2.nacos.ai.model import ai_param as param
from v2.nacos.ai.model.mcp.mcp import McpEndpointSpec, McpServerBasicInfo, McpToolSpecification
from v2.nacos.ai.nacos_ai_service import NacosAIService

IP = "127.0.0.1"
# A subscription is a query every 10 s.
POLLED = 40
SCHEMA = {"type": "object", "properties": {"city": {"type": "string", "default": None, "title": "城市"}}}
TOOLS = McpToolSpecification(tools=[{"name": "forecast", "inputSchema": SCHEMA}])


def settings(node):
    builder = ClientConfigBuilder().server_address(SERVERS[node]).username("robot").password("password-of-robot")
    builder.log_dir(os.path.join(SCRATCH, "log")).cache_dir(SCRATCH).timeout_ms(SOON * 1000)
    return builder.grpc_config(GRPCConfig(grpc_timeout=SOON * 1000)).build()


async def sdk(node):
    return await until_async("a login", SOON, lambda: NacosAIService.create_ai_service(settings(node)))


def server(name, version):
    return McpServerBasicInfo(
        name=name, protocol="mcp-sse", versionDetail={"version": version}, remoteServerConfig={"exportPath": "/sse"})


def card(name, version):
    return AgentCard(name=name, version=version, url="http://card", description="", capabilities={}, default_input_modes=[],
                     default_output_modes=[], skills=[{"id": "p", "name": "plan", "description": "", "tags": []}])


def equal(found, wanted):
    check(found == wanted, f"{found!r}, not {wanted!r}")


async def refused(call, text):
    try:
        await call
    except NacosException as error:
        check(text in str(error), f"{error} lacks {text}")
    else:
        check(False, f"no error with {text}")


async def ports(client, name):
    found = await client.get_mcp_server(param.GetMcpServerParam(mcp_name=name))
    return [endpoint.port for endpoint in found.backendEndpoints]


async def subscribe(call, kind, **names):
    """Returns a function that waits for a notification that satisfies a condition."""
    told = []

    async def note(*arguments):
        told.append(arguments[-1])

    async def look(condition):
        check(any(map(condition, told)), told)

    await call(kind(subscribe_callback=note, **names))
    return lambda condition: until_async("a notification", POLLED, lambda: look(condition))


async def mcp():
    provider, consumer = await sdk(1), await sdk(2)
    await refused(ports(consumer, "weather"), "404")
    release = param.ReleaseMcpServerParam(server_spec=server("weather", "1.0"), tool_spec=TOOLS)
    made = await provider.release_mcp_server(release)
    found = await consumer.get_mcp_server(param.GetMcpServerParam(mcp_name="weather"))
    equal((found.id, found.version, found.toolSpec.tools[0].inputSchema), (made, "1.0", SCHEMA))
    await refused(consumer.release_mcp_server(release), "409")
    hears = await subscribe(consumer.subscribe_mcp_server, param.SubscribeMcpServerParam, mcp_name="weather")
    await provider.register_mcp_server_endpoint(
        param.RegisterMcpServerEndpointParam(mcp_name="weather", address=IP, port=81, version="1.0"))
    await hears(lambda now: [(one.port, one.path) for one in now.backendEndpoints] == [(81, "/sse")])
    await provider.grpc_client_proxy.deregister_mcp_server_endpoint("weather", IP, 81)
    equal(await ports(provider, "weather"), [])


async def mcp_admin():
    client, admin = await sdk(1), NacosAIMaintainerService(settings(1))
    fixed = McpEndpointSpec(type="DIRECT", data={"address": IP, "port": "82"})
    equal(await admin.create_mcp_server("", "maps", server("maps", "1"), TOOLS, fixed), True)
    equal(await admin.update_mcp_server("", "maps", True, server("maps", "2"), TOOLS, fixed), True)
    found = await admin.get_mcp_server_detail("", "maps", "1")
    equal([(one.version, one.is_latest) for one in found.allVersions], [("1", False), ("2", True)])
    equal(await ports(client, "maps"), [82])
    *page, items = await admin.search_mcp_server("", "ap", 1, 1)
    equal((page, items[0].name, items[0].version), ([1, 1, 1], "maps", "2"))
    equal((await admin.list_mcp_servers("", "ap", 1, 10))[0], 0)
    equal(await admin.delete_mcp_server("", "maps"), True)
    await refused(ports(client, "maps"), "404")


async def agent():
    provider, consumer, name = await sdk(1), await sdk(2), "trip planner 2"
    for version in ("1.0", "1.0", "2.0"):
        await provider.release_agent_card(param.ReleaseAgentCardParam(agent_card=card(name, version)))
    found = await consumer.get_agent_card(param.GetAgentCardParam(agent_name=name, version="2.0"))
    equal((found.version, found.latest_version, found.skills[0].name), ("2.0", False, "plan"))
    hears = await subscribe(consumer.subscribe_agent_card, param.SubscribeAgentCardParam, agent_name=name)
    endpoint = {"agent_name": name, "version": "1.0", "address": IP, "port": 83}
    await provider.register_agent_endpoint(param.RegisterAgentEndpointParam(path="/a2a", support_tls=True, **endpoint))
    await hears(lambda now: now.url == f"https://{IP}:83/a2a")
    await provider.deregister_agent_endpoint(param.DeregisterAgentEndpointParam(**endpoint))
    equal((await provider.get_agent_card(param.GetAgentCardParam(agent_name=name))).url, "http://card")


async def agent_admin():
    admin = NacosAIMaintainerService(settings(2))
    equal(await admin.register_agent(card("clerk", "1"), "public", "SERVICE"), True)
    equal(await admin.update_agent_card(card("clerk", "2"), "public", True, ""), True)
    found = await admin.get_agent_card("clerk", "", "public", "")
    equal((found.version, found.registration_type), ("2", "SERVICE"))
    equal([one.version for one in await admin.list_all_version_of_agent("clerk", "public")], ["1", "2"])
    for version, left in (("2", ["1"]), ("", []), ("", [])):
        equal(await admin.delete_agent("clerk", "public", version), True)
        equal([one.version for one in (await admin.search_agent_cards_by_name("", "ler", 1, 10))[3]], left)


async def prompt():
    await refused((await sdk(1)).get_prompt(param.GetPromptParam(prompt_key="p")), "404")


async def restart():
    provider, consumer = await sdk(0), await sdk(1)
    await provider.release_mcp_server(param.ReleaseMcpServerParam(server_spec=server("steady", "1")))
    await provider.register_mcp_server_endpoint(param.RegisterMcpServerEndpointParam(mcp_name="steady", address=IP, port=84))

    async def listed(client):
        equal(await ports(client, "steady"), [84])

    async def cycle():
        await asyncio.to_thread(ask, "kill node 0")
        await asyncio.to_thread(ask, "start it again")
        await until_async("the provider is back", POLLED, lambda: listed(provider))

    await until_async("the endpoint spreads", SOON, lambda: listed(consumer))
    cycling = asyncio.create_task(cycle())
    while not cycling.done():
        await listed(consumer)
        await asyncio.wait([cycling], timeout=0.05)
    await cycling


main(None, {one.__name__: one for one in (mcp, mcp_admin, agent, agent_admin, prompt)}, {"restart": restart}, {})
