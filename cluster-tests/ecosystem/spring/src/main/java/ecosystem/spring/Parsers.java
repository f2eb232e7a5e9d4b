package ecosystem.spring;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import javax.xml.parsers.DocumentBuilderFactory;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.io.ByteArrayResource;
import org.w3c.dom.Node;
import org.yaml.snakeyaml.Yaml;

/** Parses each file of a folder by its extension, and writes what it has read, or the error, beside it as JSON. */
public class Parsers {
    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws Exception {
        for (File file : new File(args[0]).listFiles()) {
            Object read;
            try {
                read = parse(file.getName().replaceAll(".*\\.", ""), Files.readAllBytes(file.toPath()));
            } catch (Exception error) {
                read = error.toString();
            }
            JSON.writeValue(new File(file + ".read"), read);
        }
    }

    private static Object parse(String extension, byte[] bytes) throws Exception {
        var input = new ByteArrayInputStream(bytes);
        List<Object> read = new ArrayList<>();
        switch (extension) {
            case "yaml" -> new Yaml().loadAll(input).forEach(read::add);
            case "json" -> read.add(JSON.readTree(input));
            case "xml" -> {
                var factory = DocumentBuilderFactory.newDefaultInstance();
                factory.setCoalescing(true);
                factory.setIgnoringComments(true);
                read.add(tree(factory.newDocumentBuilder().parse(input).getDocumentElement()));
            }
            default -> {
                var properties = new Properties();
                properties.load(input);
                read.add(properties);
                for (var source : new PropertiesPropertySourceLoader().load("file", new ByteArrayResource(bytes))) {
                    Map<String, Object> values = new TreeMap<>();
                    for (String key : ((EnumerablePropertySource<?>) source).getPropertyNames()) {
                        values.put(key, source.getProperty(key));
                    }
                    read.add(values);
                }
            }
        }
        return read;
    }

    private static Object tree(Node node) {
        if (node.getNodeType() != Node.ELEMENT_NODE) {
            return node.getNodeValue();
        }
        List<Object> parts = new ArrayList<>();
        for (int n = 0; n < node.getAttributes().getLength(); n++) {
            parts.add(tree(node.getAttributes().item(n)));
        }
        for (Node child = node.getFirstChild(); child != null; child = child.getNextSibling()) {
            parts.add(tree(child));
        }
        return Map.of(node.getNodeName(), parts);
    }
}
