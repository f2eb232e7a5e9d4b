package restart;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import java.util.Properties;
import java.util.Scanner;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;

/** An application that runs while nodes restart. It takes a command a line, and uses only calls that 1.1.4 has. */
public final class Survivor {
    private static final String NAME = "survivor";
    private static final String GROUP = "DEFAULT_GROUP";
    /** Enough for the client to choose each of three nodes. */
    private static final int STATUS_CALLS = 40;

    private final Properties properties = new Properties();
    private final Set<Integer> lost = new ConcurrentSkipListSet<>();
    private NamingService naming;
    private ConfigService configurations;
    private volatile Set<Integer> ports = Set.of();
    private volatile String content;

    public static void main(String[] arguments) {
        System.setProperty("user.home", arguments[1]);
        System.setProperty("nacos.logging.default.config.enabled", "false");
        System.setProperty("com.alibaba.nacos.client.naming.local.ip", "127.0.0.1");
        var survivor = new Survivor();
        survivor.properties.setProperty("serverAddr", arguments[0]);
        for (var input = new Scanner(System.in); input.hasNextLine();) {
            try {
                System.out.println("done " + survivor.run(input.nextLine().split(" ")));
            } catch (Exception error) {
                System.out.println("error " + String.valueOf(error).replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    private Object run(String[] words) throws Exception {
        return switch (words[0]) {
            case "set" -> properties.setProperty(words[1], words[2]);
            case "start" -> start();
            case "publish" -> configurations.publishConfig(NAME, GROUP, words[1]);
            case "heard" -> "ports " + ports + ", lost " + lost + ", content " + content;
            case "status" -> statuses();
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    private String start() throws Exception {
        naming = NacosFactory.createNamingService(properties);
        naming.registerInstance(NAME, "127.0.0.1", 1);
        naming.subscribe(NAME, event -> {
            var healthy = new TreeSet<Integer>();
            ((NamingEvent) event).getInstances().stream().filter(it -> it.isHealthy()).forEach(it -> healthy.add(it.getPort()));
            ports.stream().filter(port -> !healthy.contains(port)).forEach(lost::add);
            ports = healthy;
        });
        configurations = NacosFactory.createConfigService(properties);
        configurations.addListener(NAME, GROUP, new AbstractListener() {
            @Override
            public void receiveConfigInfo(String text) {
                content = text;
            }
        });
        return NAME;
    }

    /** What the health indicator of Spring Cloud Alibaba would report. */
    private Set<String> statuses() {
        var statuses = new TreeSet<String>();
        for (int i = 0; i < STATUS_CALLS; i++) {
            statuses.add(naming.getServerStatus());
        }
        return statuses;
    }
}
