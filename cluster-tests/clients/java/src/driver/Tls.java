package driver;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Scenarios over TLS for all generations. The clients over gRPC also show a certificate. */
public final class Tls {
    private static final String NAME = "java-tls";
    private static final String GROUP = "DEFAULT_GROUP";
    private static final String GRPC = "nacos.remote.client.rpc.tls.";

    public static void main(String[] arguments) {
        System.setProperty("user.home", arguments[1]);
        switchOn();
        String[] servers = arguments[0].split(",");
        try {
            naming(servers);
            System.out.println("ok tls_naming");
            config(servers[0]);
            System.out.println("ok tls_config");
        } catch (Exception error) {
            System.out.println("FAILED tls: " + error);
        }
        // Does not wait for threads of the client.
        Runtime.getRuntime().halt(0);
    }

    /** Lets all clients of this process speak TLS. */
    static void switchOn() {
        System.setProperty("tls.enable", "true");
        System.setProperty("tls.client.authServer", "true");
        System.setProperty("tls.client.trustCertPath", System.getenv("TLS_AUTHORITY"));
        System.setProperty(GRPC + "enable", "true");
        System.setProperty(GRPC + "trustAll", "false");
        System.setProperty(GRPC + "mutualAuth", "true");
        System.setProperty(GRPC + "trustCollectionChainPath", "file:" + System.getenv("TLS_AUTHORITY"));
        System.setProperty(GRPC + "certChainFile", "file:" + System.getenv("TLS_CERTIFICATE"));
        System.setProperty(GRPC + "certPrivateKey", "file:" + System.getenv("TLS_KEY"));
    }

    private static Properties at(String server) {
        // Without the scheme the client sends its password in clear text.
        var settings = Clients.settings("https://" + server, "");
        settings.put("username", "nacos");
        settings.put("password", System.getenv("ADMIN_PASSWORD"));
        return settings;
    }

    private static void naming(String[] servers) throws Exception {
        CompletableFuture<Void> listed = new CompletableFuture<>();
        NacosFactory.createNamingService(at(servers[1])).subscribe(NAME, event -> {
            if (!((NamingEvent) event).getInstances().isEmpty()) {
                listed.complete(null);
            }
        });
        NacosFactory.createNamingService(at(servers[0])).registerInstance(NAME, "10.9.0.1", 8080);
        listed.get(30, TimeUnit.SECONDS);
    }

    private static void config(String server) throws Exception {
        ConfigService client = NacosFactory.createConfigService(at(server));
        if (!client.publishConfig(NAME, GROUP, "text") || !"text".equals(client.getConfig(NAME, GROUP, 10_000))) {
            throw new IllegalStateException("the text is not published");
        }
    }
}
