package ecosystem.dubboboot;

import java.util.Map;

import org.apache.dubbo.config.annotation.DubboReference;
import org.apache.dubbo.config.spring.context.annotation.EnableDubbo;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** Calls {@link Payments} for ever, without retries, which would hide a failure. The README describes the printed lines. */
@EnableAutoConfiguration
@EnableDubbo
public class Orders {
    private static final long PAUSE_MS = 50;

    @DubboReference(retries = 0, timeout = 5000, parameters = {"migration.step", "FORCE_INTERFACE"})
    private Payments byInterface;

    @DubboReference(retries = 0, timeout = 5000, parameters = {"migration.step", "FORCE_APPLICATION"})
    private Payments byApplication;

    public static void main(String[] args) throws InterruptedException {
        var orders = SpringApplication.run(Orders.class, args).getBean(Orders.class);
        var references = Map.of("interface", orders.byInterface, "application", orders.byApplication);
        while (true) {
            references.forEach((via, payments) -> {
                try {
                    System.out.println("@ call " + via + " " + payments.where());
                } catch (RuntimeException error) {
                    System.out.println("@ failed " + via + " " + String.valueOf(error).replace('\n', ' '));
                }
            });
            Thread.sleep(PAUSE_MS);
        }
    }
}
