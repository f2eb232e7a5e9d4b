"""A real MCP server registers itself, and an MCP client finds and calls it through nacos-mcp-router."""

import asyncio
import os
import socket
import sys

import httpx
from driver import RECONNECTED, SERVERS, check, main, until_async
from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client
from nacos_mcp_wrapper.server.nacos_mcp import NacosMCP
from nacos_mcp_wrapper.server.nacos_settings import NacosSettings

IP, USER, PASSWORD = "127.0.0.1", "robot", "password-of-robot"
# The router runs without its vector search, which would download a model. It still searches by keywords.
ROUTER = """
import sys, unittest.mock
for name in ("chromadb", "chromadb.config", "chromadb.api", "chromadb.api.types"):
    sys.modules[name] = unittest.mock.MagicMock()
from nacos_mcp_router import router
router.ChromaDb = lambda: None
router.main()
"""


def add(a: int, b: int) -> int:
    """Adds two numbers."""
    return a + b


async def router():
    with socket.create_server((IP, 0)) as probe:
        port = probe.getsockname()[1]
    settings = NacosSettings(SERVER_ADDR=SERVERS[0], USERNAME=USER, PASSWORD=PASSWORD, SERVICE_IP=IP)
    # The router opens no MCP session.
    server = NacosMCP(
        "calculator", "1.0.0", settings, instructions="arithmetic", host=IP, port=port, log_level="CRITICAL", stateless_http=True)
    server.add_tool(add)
    serving = asyncio.create_task(server.run_streamable_http_async())

    url = f"http://{SERVERS[1]}/nacos/v3/admin/ai/mcp"
    http = httpx.AsyncClient(headers={"userName": USER, "password": PASSWORD}, trust_env=False, timeout=RECONNECTED)

    async def registered():
        found = (await http.get(url, params={"mcpName": "calculator"})).json()["data"]
        check([one["port"] for one in found["backendEndpoints"]] == [port], found)
        return [tool["name"] for tool in found["toolSpec"]["tools"]]

    await until_async("the server registers", RECONNECTED, registered)
    # A server with few fields must not break the router's list.
    (await http.post(url, data={"serverSpecification": '{"name": "bare", "version": "1", "protocol": "stdio"}',
                                "toolSpecification": '{"tools": [{"name": "t"}]}'})).raise_for_status()
    variables = {"NACOS_ADDR": SERVERS[1], "NACOS_USERNAME": USER, "NACOS_PASSWORD": PASSWORD, "HOME": os.environ["HOME"]}
    process = StdioServerParameters(command=sys.executable, args=["-c", ROUTER], env=variables)
    async with stdio_client(process) as streams, ClientSession(*streams) as session:
        async def call(tool, **arguments):
            return (await session.call_tool(tool, arguments)).content[0].text

        async def search():
            check("calculator" in await call("search_mcp_server", task_description="sum", key_words="arithmetic"), "not found")

        await session.initialize()
        await until_async("the router finds it", RECONNECTED, search)
        added = await call("add_mcp_server", mcp_server_name="calculator")
        result = await call("use_tool", mcp_server_name="calculator", mcp_tool_name="add", params='{"a": 1200, "b": 34}')
    check("failed" not in added and "1234" in result, f"{added} {result}")
    check(await registered() == ["add"], "the update by the router has lost the tool")
    serving.cancel()


main(None, {"router": router}, {}, {})
