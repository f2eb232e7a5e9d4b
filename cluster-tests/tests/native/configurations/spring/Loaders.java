import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.PropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;

/**
 * Says what Spring Boot reads. Each line of the input is a type and a content, as a JSON array. Each line of the output has
 * the properties of each document, or null for a content that Spring refuses.
 */
public class Loaders {
    public static void main(String[] arguments) throws Exception {
        ObjectMapper json = new ObjectMapper();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            String[] request = json.readValue(line, String[].class);
            System.out.println(json.writeValueAsString(documents(request[0], request[1])));
        }
    }

    private static List<Map<String, String>> documents(String type, String content) throws Exception {
        PropertySourceLoader loader = type.equals("yaml") ? new YamlPropertySourceLoader() : new PropertiesPropertySourceLoader();
        List<Map<String, String>> documents = new ArrayList<>();
        try {
            for (PropertySource<?> source : loader.load("content", new ByteArrayResource(content.getBytes(StandardCharsets.UTF_8)))) {
                Map<String, String> properties = new TreeMap<>();
                for (String name : ((EnumerablePropertySource<?>) source).getPropertyNames()) {
                    properties.put(name, String.valueOf(source.getProperty(name)));
                }
                if (!properties.isEmpty()) {
                    documents.add(properties);
                }
            }
        } catch (RuntimeException refusal) {
            return null;
        }
        return documents;
    }
}
