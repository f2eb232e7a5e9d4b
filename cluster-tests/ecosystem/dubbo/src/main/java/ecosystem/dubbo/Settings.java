package ecosystem.dubbo;

import java.util.StringJoiner;

import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.RegistryConfig;

/** Settings of both providers and consumers. */
final class Settings {
    private Settings() {
    }

    /** An application that opens only the ports of its protocols. */
    static ApplicationConfig application(String name) {
        var application = new ApplicationConfig(name);
        application.setQosEnable(false);
        return application;
    }

    /** The registry at these addresses `host:port,...`. Dubbo also uses it as its metadata and configuration center. */
    static RegistryConfig registry(String servers) {
        var all = servers.split(",", 2);
        var query = new StringJoiner("&", "?", "").setEmptyValue("");
        if (all.length > 1) {
            query.add("backup=" + all[1]);
        }
        if (System.getProperty("registry.namespace") != null) {
            query.add("namespace=" + System.getProperty("registry.namespace"));
        }
        if (System.getProperty("login.username") != null) {
            query.add("username=" + System.getProperty("login.username"));
            query.add("password=" + System.getProperty("login.password"));
        }
        return new RegistryConfig("nacos://" + all[0] + query);
    }
}
