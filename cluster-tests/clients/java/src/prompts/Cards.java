package prompts;

import static driver.Driver.equal;

import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.model.a2a.AgentCard;
import com.alibaba.nacos.api.ai.model.a2a.AgentEndpoint;
import com.alibaba.nacos.api.ai.model.a2a.AgentInterface;
import com.alibaba.nacos.common.utils.JacksonUtils;
import java.util.List;

/** Cards of A2A 1.0 and 0.3, which the Python SDK reads afterwards. */
final class Cards {
    /** What the Python SDK requires of every card. */
    private static final String REQUIRED = """
        "version": "1", "description": "", "capabilities": {}, "defaultInputModes": [], "defaultOutputModes": [], "skills": []
        """;

    private Cards() {}

    /** Releases the agents `modern`, `classic` and `hosted`, and leaves an endpoint of the last one registered. */
    static String release(AiService client) throws Exception {
        client.releaseAgentCard(withTwoInterfaces("modern"));
        equal(interfaces(client, "modern"), List.of("JSONRPC http://card/rpc 1.0 null", "HTTP+JSON http://card/rest 1.0 null"),
            "the interfaces of a card of 1.0");

        client.releaseAgentCard(card("classic", """
            "protocolVersion": "0.3.0", "preferredTransport": "JSONRPC", "url": "http://card/rpc",
            "additionalInterfaces": [{"transport": "GRPC", "url": "http://card/grpc"}]
            """));
        equal(interfaces(client, "classic"), List.of("JSONRPC http://card/rpc 0.3.0 null", "GRPC http://card/grpc 0.3.0 null"),
            "the interfaces of a card of 0.3");

        client.releaseAgentCard(withTwoInterfaces("hosted"));
        client.registerAgentEndpoint("hosted", List.of(endpoint(83), endpoint(84)));
        equal(interfaces(client, "hosted").size(), 2, "the endpoints of a batch");
        client.deregisterAgentEndpoint("hosted", endpoint(83));
        equal(client.getAgentCard("hosted").getUrl(), "http://card/rpc", "the URL after a batch has left");
        client.registerAgentEndpoint("hosted", endpoint(85));
        equal(interfaces(client, "hosted"), List.of("JSONRPC http://127.0.0.1:85 0.3 acme"), "the interface of an endpoint");
        return "released";
    }

    private static AgentCard withTwoInterfaces(String name) {
        return card(name, """
            "supportedInterfaces": [
                {"url": "http://card/rpc", "protocolBinding": "JSONRPC", "protocolVersion": "1.0"},
                {"url": "http://card/rest", "protocolBinding": "HTTP+JSON", "protocolVersion": "1.0"}]
            """);
    }

    private static AgentCard card(String name, String fields) {
        return JacksonUtils.toObj("{\"name\": \"%s\", %s, %s}".formatted(name, REQUIRED, fields), AgentCard.class);
    }

    private static AgentEndpoint endpoint(int port) {
        var endpoint = new AgentEndpoint();
        endpoint.setAddress("127.0.0.1");
        endpoint.setPort(port);
        endpoint.setVersion("1");
        endpoint.setProtocolVersion("0.3");
        endpoint.setTenant("acme");
        return endpoint;
    }

    private static List<String> interfaces(AiService client, String name) throws Exception {
        return client.getAgentCard(name).getSupportedInterfaces().stream().map(Cards::describe).toList();
    }

    private static String describe(AgentInterface one) {
        return String.join(" ", one.getProtocolBinding(), one.getUrl(), one.getProtocolVersion(), one.getTenant());
    }
}
