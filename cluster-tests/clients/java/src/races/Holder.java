package races;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import driver.Driver;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;

/** An application that keeps the last list that it has read or heard. The README has its commands. */
public final class Holder {
    private final Map<String, Integer> held = new ConcurrentHashMap<>();
    private final Map<String, Integer> heldOfCluster = new ConcurrentHashMap<>();
    private final NamingService naming;
    private final Deployment deployment;

    private Holder(String servers) throws Exception {
        naming = NacosFactory.createNamingService(servers.split(",")[0]);
        deployment = new Deployment(servers);
        Deployment.awaitConnection(naming);
    }

    public static void main(String[] arguments) throws Exception {
        Driver.keepIn(Path.of(arguments[1]));
        System.setProperty("com.alibaba.nacos.client.naming.local.ip", "127.0.0.1");
        var holder = new Holder(arguments[0]);
        for (var input = new Scanner(System.in); input.hasNextLine();) {
            var words = input.nextLine().split(" ");
            try {
                var results = new StringJoiner(" ");
                for (int i = 1; i < words.length; i++) {
                    results.add(String.valueOf(holder.run(words[0], words[i])));
                }
                Driver.say("done " + results);
            } catch (Exception error) {
                Driver.say("error " + error);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private Object run(String verb, String name) throws Exception {
        return switch (verb) {
            case "read" -> held.put(name, naming.selectInstances(name, true).size());
            case "subscribe" -> {
                naming.subscribe(name, event -> held.put(name, ((NamingEvent) event).getInstances().size()));
                yield name;
            }
            case "subscribe-cluster" -> {
                naming.subscribe(name, List.of("DEFAULT"), event -> heldOfCluster.put(name, ((NamingEvent) event).getInstances().size()));
                yield name;
            }
            case "held-cluster" -> heldOfCluster.getOrDefault(name, 0);
            case "cached" -> naming.selectInstances(name, true).size();
            case "held" -> held.getOrDefault(name, 0);
            case "deploy" -> deployment.replace(name);
            case "lacking" -> deployment.lacking(name);
            default -> throw new IllegalArgumentException(verb);
        };
    }
}
