package driver;

import static driver.Driver.RECONNECTED;
import static driver.Driver.check;
import static driver.Driver.until;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.naming.NamingFactory;
import com.alibaba.nacos.api.naming.NamingService;
import driver.Driver.Scenario;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;

/** The client objects of a program. */
public final class Clients {
    /** Seconds of a long poll of 1.x. The client allows no shorter ones. */
    static final int LONG_POLL = 10;
    private static final Pattern MEMBER = Pattern.compile("\"member\":\"([^\"]+)\"");

    private final List<String> servers;
    private final HttpClient http = HttpClient.newHttpClient();
    private final List<NamingService> observers = new ArrayList<>();
    private final List<Scenario> open = new ArrayList<>();
    private final ExecutorService closers = Executors.newCachedThreadPool();

    /** The addresses, separated by commas. */
    public Clients(String servers) throws Exception {
        this.servers = List.of(servers.split(","));
        for (var server : this.servers) {
            observers.add(connect(server, ""));
        }
    }

    /** A client that knows all nodes and uses a random one. */
    public NamingService anywhere() throws Exception {
        return kept(connect(String.join(",", servers), ""));
    }

    /** A client that knows only one node. */
    public NamingService at(int node) throws Exception {
        return at(node, "");
    }

    /** As {@link #at(int)}, in another namespace. */
    public NamingService at(int node, String namespace) throws Exception {
        return kept(connect(servers.get(node), namespace));
    }

    /** One client for each node. It only reads, and exists until the program ends. */
    public List<NamingService> observers() {
        return observers;
    }

    public int indexOf(String server) {
        return servers.indexOf(server);
    }

    public String servers() {
        return String.join(",", servers);
    }

    /** The node of the only instance of a service, as `node` says. Never a node that was just killed. */
    public String publisher(int node, String group, String service) throws IOException, InterruptedException {
        var query = "namespaceId=public&groupName=%s&serviceName=%s".formatted(group, service);
        var uri = URI.create("http://%s/rollcall/rows?%s".formatted(servers.get(node), query));
        var answer = http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString()).body();
        var member = MEMBER.matcher(answer);
        check(member.find(), "no publisher in %s", answer);
        return member.group(1);
    }

    /** Begins to end all clients except those that only read. */
    public void close() {
        open.forEach(this::end);
        open.clear();
    }

    /** Begins to end a client. Its beats or its connection end at once. Then 1.x waits nine seconds for its threads. */
    public void end(NamingService client) {
        end(client::shutDown);
    }

    private void end(Scenario closing) {
        closers.submit(() -> {
            closing.run();
            return true;
        });
    }

    private NamingService kept(NamingService client) {
        open.add(client::shutDown);
        return client;
    }

    /** A client for the configurations of one node. */
    public ConfigService configurationsAt(int node, String namespace) throws Exception {
        return configurations(servers.get(node), namespace);
    }

    /** A client for the configurations of each node. */
    public List<ConfigService> configurationsAtEach() throws Exception {
        var all = new ArrayList<ConfigService>();
        for (var server : servers) {
            all.add(configurations(server, ""));
        }
        return all;
    }

    /** A client for the configurations that knows all nodes. */
    ConfigService configurationsAnywhere() throws Exception {
        return configurations(servers(), "");
    }

    private ConfigService configurations(String servers, String namespace) throws Exception {
        var client = configurations(settings(servers, namespace));
        open.add(client::shutDown);
        return client;
    }

    static ConfigService configurations(Properties settings) throws Exception {
        settings.put("configLongPollTimeout", String.valueOf(1000 * LONG_POLL));
        var client = NacosFactory.createConfigService(settings);
        return until("the client is connected", RECONNECTED, () -> {
            check("UP".equals(client.getServerStatus()), "the client says %s", client.getServerStatus());
            return client;
        });
    }

    static Properties settings(String servers, String namespace) {
        var settings = new Properties();
        settings.put("serverAddr", servers);
        settings.put("namespace", namespace);
        return settings;
    }

    private static NamingService connect(String servers, String namespace) throws Exception {
        var client = NamingFactory.createNamingService(settings(servers, namespace));
        return until("the client is connected", RECONNECTED, () -> {
            check("UP".equals(client.getServerStatus()), "the client says %s", client.getServerStatus());
            return client;
        });
    }
}
