package ecosystem.dubboboot;

import org.apache.dubbo.config.annotation.DubboService;
import org.apache.dubbo.config.spring.context.annotation.EnableDubbo;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;

/** Provides {@link Payments} with the defaults of Dubbo, and prints its database password at the start. */
@EnableAutoConfiguration
@EnableDubbo
public class Pay {
    @Bean
    @DubboService
    Payments payments(@Value("${dubbo.protocol.host}") String host) {
        return () -> host;
    }

    public static void main(String[] args) {
        var environment = SpringApplication.run(Pay.class, args).getEnvironment();
        System.out.println("@ settings " + environment.getRequiredProperty("spring.datasource.password"));
    }
}
