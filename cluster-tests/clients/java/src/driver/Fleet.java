package driver;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.alibaba.nacos.api.naming.pojo.Instance;
import java.nio.file.Path;

/** Many clients with default settings in one process, for the chaos scenarios. */
public final class Fleet {
    private Fleet() {}

    /** Takes the servers, a scratch folder, the name of the service and of the configuration, and the role of each client. */
    public static void main(String[] args) throws Exception {
        Driver.keepIn(Path.of(args[1]));
        for (int client = 0; client < args.length - 3; client++) {
            start(args[client + 3], client, args[0], args[2]);
        }
        while (Driver.heard() != null) {}
        Runtime.getRuntime().halt(0);
    }

    /** Subscribers print their number and that of the healthy instances; listeners print theirs and the first word of the content. */
    private static void start(String role, int client, String servers, String name) throws Exception {
        switch (role) {
            case "provider" -> NacosFactory.createNamingService(servers).registerInstance(name, "192.0.2.1", client + 1);
            case "subscriber" -> NacosFactory.createNamingService(servers).subscribe(name, event -> {
                var instances = ((NamingEvent) event).getInstances();
                Driver.say(client + " " + instances.stream().filter(Instance::isHealthy).count());
            });
            case "listener" -> NacosFactory.createConfigService(servers).addListener(name, "DEFAULT_GROUP", new AbstractListener() {
                @Override
                public void receiveConfigInfo(String content) {
                    Driver.say(client + " " + content.split(" ")[0]);
                }
            });
            default -> throw new IllegalArgumentException(role);
        }
    }
}
