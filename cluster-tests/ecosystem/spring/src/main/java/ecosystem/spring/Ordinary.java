package ecosystem.spring;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.context.scope.refresh.RefreshScopeRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/**
 * Answers with its own address, and prints its database password at the start and after each change. Unlike
 * {@link Provider}, it does nothing about its shutdown.
 */
@EnableAutoConfiguration
@RestController
public class Ordinary {
    private final Environment environment;

    @Value("${server.address}")
    private String address;

    Ordinary(Environment environment) {
        this.environment = environment;
    }

    @GetMapping("/where")
    String where() {
        return address;
    }

    @EventListener(RefreshScopeRefreshedEvent.class)
    void printPassword() {
        System.out.println("@ settings " + environment.getRequiredProperty("spring.datasource.password"));
    }

    public static void main(String[] args) {
        SpringApplication.run(Ordinary.class, args).getBean(Ordinary.class).printPassword();
    }
}
