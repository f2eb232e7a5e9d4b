package ecosystem.spring;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Answers with its own address. The Spring starter registers the application under its name. */
@EnableAutoConfiguration
@RestController
public class Provider {
    private static final long DRAIN_MS = 5000;

    @Value("${server.address}:${server.port}")
    private String address;

    @GetMapping("/where")
    String where() {
        return address;
    }

    /**
     * Serves on after the deregistration, until callers have heard of it. The starter skips its own wait when the
     * shutdown of nacos-client 3.0.3 throws.
     */
    @Bean
    SmartLifecycle drain() {
        return new SmartLifecycle() {
            private volatile boolean isRunning;

            @Override
            public void start() {
                isRunning = true;
            }

            @Override
            public void stop() {
                try {
                    Thread.sleep(DRAIN_MS);
                } catch (InterruptedException interrupted) {
                    Thread.currentThread().interrupt();
                }
                isRunning = false;
            }

            @Override
            public boolean isRunning() {
                return isRunning;
            }
        };
    }

    public static void main(String[] args) {
        SpringApplication.run(Provider.class, args);
    }
}
