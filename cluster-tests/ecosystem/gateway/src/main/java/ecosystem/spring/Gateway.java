package ecosystem.spring;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.web.client.RestTemplate;

/** A gateway with a route for each service. For ever, it calls `greeter` through itself, and asks for its own health. */
@EnableAutoConfiguration
public class Gateway {
    private static final long PAUSE_MS = 50;

    public static void main(String[] args) throws InterruptedException {
        var settings = SpringApplication.run(Gateway.class, args).getEnvironment();
        var origin = settings.resolvePlaceholders("http://${server.address}:${server.port}");
        var client = new RestTemplate();
        while (true) {
            call(client, "route", origin + "/greeter/where");
            call(client, "health", origin + "/actuator/health");
            Thread.sleep(PAUSE_MS);
        }
    }

    private static void call(RestTemplate client, String name, String url) {
        try {
            System.out.println("@ call " + name + " " + client.getForObject(url, String.class));
        } catch (RuntimeException error) {
            System.out.println("@ failed " + name + " " + String.valueOf(error).replace('\n', ' '));
        }
    }
}
