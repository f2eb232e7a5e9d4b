package ecosystem.dubbo2;

/** The service that the consumer of `dubbo-2` calls. */
public interface Greeter {
    /** The address of the provider that answers. */
    String where();
}
