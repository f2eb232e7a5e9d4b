package admin;

import com.alibaba.nacos.api.exception.NacosException;
import driver.Driver;

/** Checks calls that must fail. */
final class Refusals {
    private Refusals() {}

    static void refused(int status, String what, Driver.Scenario call) throws Exception {
        try {
            call.run();
        } catch (NacosException error) {
            Driver.check(error.getErrCode() == status, "%s: the error is %s, not %d", what, error, status);
            return;
        }
        throw new AssertionError(what + " is not refused");
    }
}
