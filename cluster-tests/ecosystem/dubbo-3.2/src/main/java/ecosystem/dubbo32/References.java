package ecosystem.dubbo32;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.pojo.Instance;
import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;
import org.apache.dubbo.rpc.cluster.ClusterInvoker;

/**
 * Creates references, each while a second provider of its service registers. Then prints for ever how many of them have an
 * invoker for both. Arguments: a server, the address of the providers, and the number of references.
 */
public class References {
    /** Nodes protect a new subscription for this time. A reference that takes longer, as in a cold JVM, is replaced. */
    private static final long HOLD_NANOS = TimeUnit.MILLISECONDS.toNanos(750);

    public static void main(String[] args) throws Exception {
        var application = new ApplicationConfig("caller");
        application.setQosEnable(false);
        var registry = new RegistryConfig("nacos://" + args[0]);
        registry.setUseAsConfigCenter(false);
        registry.setUseAsMetadataCenter(false);
        DubboBootstrap.getInstance().application(application).registry(registry).start();

        var early = NacosFactory.createNamingService(args[0]);
        var late = NacosFactory.createNamingService(args[0]);
        var timer = Executors.newSingleThreadScheduledExecutor();
        var references = new ArrayList<ClusterInvoker<?>>();
        long took = 0;
        for (int number = 0; references.size() < Integer.parseInt(args[2]); number++) {
            var version = "1." + number;
            register(early, version, args[1], 20880);
            long delay = (long) (Math.random() * took);
            var change = timer.schedule(() -> register(late, version, args[1], 20881), delay, TimeUnit.NANOSECONDS);
            long began = System.nanoTime();
            var reference = refer(version);
            took = System.nanoTime() - began;
            change.get();
            if (took < HOLD_NANOS) {
                references.add(reference);
            }
        }
        while (true) {
            var complete = references.stream().filter(it -> it.getDirectory().getAllInvokers().size() == 2);
            System.out.println("@ call complete " + complete.count());
            Thread.sleep(200);
        }
    }

    private static ClusterInvoker<?> refer(String version) {
        var reference = new ReferenceConfig<Greeter>();
        reference.setInterface(Greeter.class);
        reference.setVersion(version);
        reference.setParameters(new HashMap<>(Map.of("migration.step", "FORCE_INTERFACE")));
        // The providers are only registrations, so nothing may connect to them.
        reference.setLazy(true);
        reference.setCheck(false);
        reference.get();
        return (ClusterInvoker<?>) reference.getInvoker();
    }

    private static Instance register(NamingService client, String version, String ip, int port) throws Exception {
        var name = Greeter.class.getName();
        var instance = new Instance();
        instance.setIp(ip);
        instance.setPort(port);
        instance.setMetadata(Map.of("protocol", "dubbo", "path", name, "interface", name, "version", version,
                "category", "providers", "side", "provider", "methods", "where"));
        client.registerInstance("providers:" + name + ":" + version + ":", instance);
        return instance;
    }
}
