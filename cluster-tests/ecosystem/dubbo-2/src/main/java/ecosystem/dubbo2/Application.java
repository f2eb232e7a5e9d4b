package ecosystem.dubbo2;

import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/** A provider (arguments: servers, host) or a consumer (servers) that registers by interface, as Dubbo 2 does. */
public class Application {
    private static final String VERSION = "1.0.0";
    private static final int PORT = 20880;
    private static final long PAUSE_MS = 50;

    public static void main(String[] args) throws InterruptedException {
        var isProvider = args.length > 1;
        var application = new ApplicationConfig(isProvider ? "greeter" : "caller");
        application.setQosEnable(false);
        var registry = new RegistryConfig("nacos://" + args[0].replaceFirst(",", "?backup="));
        var bootstrap = DubboBootstrap.getInstance().application(application).registry(registry);
        if (isProvider) {
            provide(bootstrap, args[1]);
        } else {
            consume(bootstrap);
        }
    }

    private static void provide(DubboBootstrap bootstrap, String host) {
        var protocol = new ProtocolConfig("dubbo", PORT);
        protocol.setHost(host);
        var service = new ServiceConfig<Greeter>();
        service.setInterface(Greeter.class);
        service.setVersion(VERSION);
        service.setRef(() -> host + ":" + PORT);
        service.setWarmup(0);
        bootstrap.protocol(protocol).service(service).start().await();
    }

    private static void consume(DubboBootstrap bootstrap) throws InterruptedException {
        var reference = new ReferenceConfig<Greeter>();
        reference.setInterface(Greeter.class);
        reference.setVersion(VERSION);
        reference.setRetries(0);
        reference.setTimeout(5000);
        bootstrap.reference(reference).start();
        while (true) {
            try {
                System.out.println("@ call interface " + reference.get().where());
            } catch (RuntimeException error) {
                System.out.println("@ failed interface " + String.valueOf(error).replace('\n', ' '));
            }
            Thread.sleep(PAUSE_MS);
        }
    }
}
