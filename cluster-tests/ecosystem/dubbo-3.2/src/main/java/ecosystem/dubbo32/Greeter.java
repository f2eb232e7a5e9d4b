package ecosystem.dubbo32;

/** The service of the test. */
public interface Greeter {
    /** The address of the provider that answers. */
    String where();
}
