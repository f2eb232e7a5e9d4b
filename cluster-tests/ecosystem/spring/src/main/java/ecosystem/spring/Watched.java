package ecosystem.spring;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.context.scope.refresh.RefreshScopeRefreshedEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;

/** Prints its setting `mode` at the start and after each change. `sick` fails its actuator, and `exit` ends it at once. */
@EnableAutoConfiguration
public class Watched {
    @Bean
    HealthIndicator mode(Environment environment) {
        return () -> ("sick".equals(environment.getProperty("mode")) ? Health.down() : Health.up()).build();
    }

    @Bean
    ApplicationListener<RefreshScopeRefreshedEvent> afterEachChange(Environment environment) {
        return event -> take(environment.getProperty("mode"));
    }

    private static void take(String mode) {
        System.out.println("has the mode " + mode);
        System.out.println("@ settings " + mode);
        if ("exit".equals(mode)) {
            Runtime.getRuntime().halt(1);
        }
    }

    public static void main(String[] args) {
        take(SpringApplication.run(Watched.class, args).getEnvironment().getProperty("mode"));
    }
}
