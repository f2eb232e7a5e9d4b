package driver;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.naming.NamingService;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Properties;

/** Runs the commands of the tests of logins, for all generations. `clients/README.md` lists them. */
public final class Login {
    private static final String GROUP = "DEFAULT_GROUP";

    private final Seen seen = new Seen();
    private final Heard heard = new Heard();
    private NamingService naming;
    private ConfigService configurations;

    public static void main(String[] arguments) throws Exception {
        Driver.keepIn(Path.of(arguments[1]));
        var servers = arguments[0];
        var sessions = new HashMap<String, Login>();
        for (var line = Driver.heard(); line != null; line = Driver.heard()) {
            var words = line.split(" ");
            try {
                Driver.say("done " + sessions.computeIfAbsent(words[1], name -> new Login()).run(servers, words));
            } catch (Exception | AssertionError error) {
                Driver.say("error " + error);
            }
        }
        // Does not wait for threads of the client.
        Runtime.getRuntime().halt(0);
    }

    private static Properties settings(String servers, String[] words) {
        var settings = Clients.settings(servers, words[2]);
        if (words.length > 3) {
            settings.put("username", words[3]);
            settings.put("password", words[4]);
        }
        return settings;
    }

    private void start(String servers, String[] words) throws Exception {
        var scheme = "";
        if (System.getenv("TLS_AUTHORITY") != null) {
            Tls.switchOn();
            scheme = "https://";
        }
        var settings = settings(scheme + servers.replace(",", "," + scheme), words);
        naming = NacosFactory.createNamingService(settings);
        configurations = NacosFactory.createConfigService(settings);
    }

    private Object run(String servers, String[] words) throws Exception {
        var name = words[1];
        switch (words[0]) {
            case "connect" -> {
                var settings = settings(servers.split(",")[0], words);
                naming = NacosFactory.createNamingService(settings);
                configurations = Clients.configurations(settings);
            }
            case "start" -> start(servers, words);
            case "follow" -> {
                naming = NacosFactory.createNamingService(settings(servers, words));
                Driver.until("the client subscribes", Driver.RECONNECTED, () -> {
                    Driver.check("UP".equals(naming.getServerStatus()), "the client is not connected");
                    naming.subscribe(name, seen);
                    return seen;
                });
            }
            case "emptied" -> {
                return seen.wasEmptied();
            }
            case "history" -> {
                return seen.history();
            }
            case "register" -> naming.registerInstance(words[2], "10.9.0.1", 8080);
            case "subscribe" -> naming.subscribe(name, seen);
            case "publish" -> Configurations.publish(configurations, words[2], words[3]);
            case "listen" -> configurations.addListener(name, GROUP, heard);
            case "seen" -> {
                return Rows.addresses(seen.now());
            }
            case "read" -> {
                return configurations.getConfig(name, GROUP, 1000 * Driver.SOON);
            }
            case "heard" -> {
                return heard.texts();
            }
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return "";
    }
}
