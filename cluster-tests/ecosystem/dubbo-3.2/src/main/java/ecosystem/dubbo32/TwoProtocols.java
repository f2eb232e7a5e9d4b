package ecosystem.dubbo32;

import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

import ecosystem.dubbo2.Greeter;

/** Provides the service of the Dubbo 2 consumer over `dubbo` and `tri` at one port. Arguments: servers, host. */
public class TwoProtocols {
    private static final int PORT = 20880;

    public static void main(String[] args) {
        var application = new ApplicationConfig("greeter");
        application.setQosEnable(false);
        application.setRegisterMode("all");
        var protocol = new ProtocolConfig("dubbo", PORT);
        protocol.setHost(args[1]);
        protocol.setExtProtocol("tri");
        var service = new ServiceConfig<Greeter>();
        service.setInterface(Greeter.class);
        service.setVersion("1.0.0");
        service.setRef(() -> args[1] + ":" + PORT);
        service.setWarmup(0);
        var registry = new RegistryConfig("nacos://" + args[0].replaceFirst(",", "?backup="));
        DubboBootstrap.getInstance().application(application).registry(registry).protocol(protocol).service(service).start().await();
    }
}
