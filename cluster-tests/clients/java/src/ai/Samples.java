package ai;

import com.alibaba.nacos.api.ai.model.a2a.AgentCard;
import com.alibaba.nacos.api.ai.model.mcp.McpServerBasicInfo;
import com.alibaba.nacos.api.ai.model.mcp.McpToolSpecification;
import com.alibaba.nacos.common.utils.JacksonUtils;
import java.util.Map;
import java.util.Properties;

/** What the client and the admin SDK release. */
public final class Samples {
    private Samples() {}

    public static Properties login(String server) {
        var settings = new Properties();
        settings.putAll(Map.of("serverAddr", server, "username", "robot", "password", "password-of-robot"));
        return settings;
    }

    public static McpServerBasicInfo server(String version) {
        return JacksonUtils.toObj("""
            {"name": "weather", "protocol": "mcp-sse", "versionDetail": {"version": "%s"}, "remoteServerConfig": {"exportPath": "/sse"}}
            """.formatted(version), McpServerBasicInfo.class);
    }

    public static McpToolSpecification tools() {
        return JacksonUtils.toObj("{\"tools\": [{\"name\": \"forecast\"}]}", McpToolSpecification.class);
    }

    public static AgentCard card(String version) {
        return JacksonUtils.toObj("""
            {"name": "planner 1", "version": "%s", "protocolVersion": "0.3.0", "preferredTransport": "JSONRPC", "url": "http://card"}
            """.formatted(version), AgentCard.class);
    }
}
