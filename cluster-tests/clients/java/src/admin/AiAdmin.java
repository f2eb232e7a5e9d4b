package admin;

import static driver.Driver.equal;

import ai.Samples;
import com.alibaba.nacos.api.ai.model.mcp.McpEndpointSpec;
import com.alibaba.nacos.maintainer.client.ai.AiMaintainerFactory;
import com.alibaba.nacos.maintainer.client.ai.AiMaintainerService;
import driver.Driver;
import java.nio.file.Path;
import java.util.Map;

/** MCP servers, agents, prompts and skills with the official admin SDK. Arguments: the addresses of the nodes, and a folder. */
public final class AiAdmin {
    public static void main(String[] args) throws Exception {
        Driver.keepIn(Path.of(args[1]));
        var admin = AiMaintainerFactory.createAiMaintainerService(Samples.login(args[0].split(",")[0]));
        Driver.run(Map.of("mcp", () -> mcp(admin), "agent", () -> agent(admin),
            "prompt", new Prompts(admin.prompt()), "skill", new Skills(admin.skill())), () -> {});
    }

    private static void mcp(AiMaintainerService admin) throws Exception {
        var fixed = new McpEndpointSpec();
        fixed.setType("DIRECT");
        fixed.setData(Map.of("address", "127.0.0.1", "port", "81"));
        var id = admin.createMcpServer("weather", Samples.server("1"), Samples.tools(), fixed);
        equal(admin.updateMcpServer("weather", Samples.server("2"), Samples.tools(), fixed), true, "the update");
        var found = admin.getMcpServerDetail("weather");
        equal(found.getId(), id, "the id");
        equal(found.getBackendEndpoints().get(0).getPort(), 81, "the port");
        equal(admin.searchMcpServer("eat").getPageItems().get(0).getVersionDetail().getVersion(), "2", "the latest");
        equal(admin.deleteMcpServer("weather"), true, "the removal");
        equal(admin.listMcpServer().getTotalCount(), 0, "the servers left");
    }

    private static void agent(AiMaintainerService admin) throws Exception {
        var name = Samples.card("1").getName();
        equal(admin.registerAgent(Samples.card("1")), true, "the registration");
        equal(admin.updateAgentCard(Samples.card("2"), "public", true), true, "the update");
        equal(admin.getAgentCard(name).getVersion(), "2", "the latest");
        equal(admin.listAllVersionOfAgent(name).get(1).isLatest(), true, "the mark of the latest");
        equal(admin.searchAgentCardsByName("plan").getPageItems().get(0).getName(), name, "the search");
        equal(admin.deleteAgent(name), true, "the removal");
        equal(admin.listAgentCards().getTotalCount(), 0, "the agents left");
    }
}
