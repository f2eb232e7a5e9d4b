package ai;

import static driver.Driver.equal;

import com.alibaba.nacos.api.ai.AiFactory;
import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.listener.AbstractNacosMcpServerListener;
import com.alibaba.nacos.api.ai.listener.NacosMcpServerEvent;
import com.alibaba.nacos.api.ai.model.a2a.AgentEndpoint;
import driver.Driver;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** MCP servers and agents with the official client. Arguments: the addresses of the nodes, and a folder. */
public final class AiClient {
    private static final String IP = "127.0.0.1";

    public static void main(String[] args) throws Exception {
        Driver.keepIn(Path.of(args[1]));
        var provider = AiFactory.createAiService(Samples.login(args[0].split(",")[0]));
        var consumer = AiFactory.createAiService(Samples.login(args[0].split(",")[1]));
        Driver.run(Map.of("mcp", () -> mcp(provider, consumer), "agent", () -> agent(consumer)), () -> {});
    }

    private static void mcp(AiService provider, AiService consumer) throws Exception {
        var id = provider.releaseMcpServer(Samples.server("1"), Samples.tools());
        var port = new CompletableFuture<Integer>();
        var found = consumer.subscribeMcpServer("weather", new AbstractNacosMcpServerListener() {
            @Override
            public void onEvent(NacosMcpServerEvent event) {
                event.getMcpServerDetailInfo().getBackendEndpoints().forEach(one -> port.complete(one.getPort()));
            }
        });
        equal(found.getId(), id, "the id");
        equal(found.getToolSpec().getTools().get(0).getName(), "forecast", "the tool");
        provider.registerMcpServerEndpoint("weather", IP, 81, "1");
        equal(port.get(Driver.RECONNECTED, TimeUnit.SECONDS), 81, "the port in the event");
        Driver.ask("kill node 0");
        Driver.ask("start it again");
        // Longer than a dead node's instances stay, so the provider must have registered again.
        Driver.throughout(35, () -> equal(consumer.getMcpServer("weather").getBackendEndpoints().size(), 1, "the endpoints"));
        provider.deregisterMcpServerEndpoint("weather", IP, 81);
        equal(provider.getMcpServer("weather").getBackendEndpoints(), List.of(), "the endpoints");
    }

    private static void agent(AiService client) throws Exception {
        var name = Samples.card("1").getName();
        client.releaseAgentCard(Samples.card("1"));
        client.registerAgentEndpoint(name, endpoint(82));
        equal(client.getAgentCard(name).getUrl(), "http://127.0.0.1:82", "the URL");
        client.deregisterAgentEndpoint(name, endpoint(82));
        equal(client.getAgentCard(name).getUrl(), "http://card", "the URL without endpoints");
        client.registerAgentEndpoint(name, List.of(endpoint(83), endpoint(84)));
        equal(client.getAgentCard(name, "1").getAdditionalInterfaces().size(), 2, "the interfaces of a batch");
    }

    private static AgentEndpoint endpoint(int port) {
        var endpoint = new AgentEndpoint();
        endpoint.setAddress(IP);
        endpoint.setPort(port);
        endpoint.setVersion("1");
        return endpoint;
    }
}
