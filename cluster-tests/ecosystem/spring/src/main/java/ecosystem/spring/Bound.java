package ecosystem.spring;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;

/** Binds its settings below `values` to texts, writes them as JSON to the file in the setting `output`, and ends. */
public class Bound {
    public static void main(String[] args) throws Exception {
        var environment = SpringApplication.run(Bound.class, args).getEnvironment();
        var values = Binder.get(environment).bind("values", Bindable.mapOf(String.class, String.class)).get();
        new ObjectMapper().writeValue(new File(environment.getRequiredProperty("output")), values);
        Runtime.getRuntime().halt(0);
    }
}
