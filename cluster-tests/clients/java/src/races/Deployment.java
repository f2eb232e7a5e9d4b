package races;

import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.naming.NamingService;
import driver.Driver;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;

/** Applications that start together. Each registers a service of its own, and then reads those of some others. */
final class Deployment {
    private static final int SIZE = 30;
    private static final int DEPENDENCIES = 10;

    private final NamingService[] clients = new NamingService[SIZE];
    private final String servers;

    Deployment(String servers) {
        this.servers = servers;
    }

    /** The status of a client is `UP` as soon as HTTP works, so this makes a call. */
    static void awaitConnection(NamingService client) throws InterruptedException {
        Driver.until("the client is connected", Driver.RECONNECTED, () -> client.getServicesOfServer(1, 1));
    }

    /** Ends the former applications and starts new ones. Returns their number. */
    int replace(String prefix) throws Exception {
        var starts = new ArrayList<Callable<Boolean>>();
        for (int i = 0; i < SIZE; i++) {
            int number = i;
            if (clients[number] != null) {
                clients[number].shutDown();
            }
            starts.add(() -> {
                clients[number] = NacosFactory.createNamingService(servers);
                awaitConnection(clients[number]);
                clients[number].registerInstance(prefix + number, "127.0.0.1", 1);
                return findsAll(prefix, number);
            });
        }
        var threads = Executors.newFixedThreadPool(SIZE);
        for (var start : threads.invokeAll(starts)) {
            start.get();
        }
        threads.shutdown();
        return SIZE;
    }

    /** The number of applications with an empty list. */
    int lacking(String prefix) throws Exception {
        int count = 0;
        for (int number = 0; number < SIZE; number++) {
            count += findsAll(prefix, number) ? 0 : 1;
        }
        return count;
    }

    private boolean findsAll(String prefix, int number) throws Exception {
        var findsAll = true;
        for (int step = 1; step <= DEPENDENCIES; step++) {
            findsAll &= !clients[number].selectInstances(prefix + (number + step) % SIZE, true).isEmpty();
        }
        return findsAll;
    }
}
