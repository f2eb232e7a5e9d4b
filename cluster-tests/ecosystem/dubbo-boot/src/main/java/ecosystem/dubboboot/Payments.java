package ecosystem.dubboboot;

/** The service of the test. */
public interface Payments {
    /** The host of the provider that answers. */
    String where();
}
