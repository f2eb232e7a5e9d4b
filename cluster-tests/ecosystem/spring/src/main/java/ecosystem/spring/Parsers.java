package ecosystem.spring;

import com.alibaba.cloud.nacos.parser.NacosDataParserHandler;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import javax.xml.parsers.DocumentBuilderFactory;
import org.springframework.core.env.EnumerablePropertySource;
import org.w3c.dom.Node;
import org.yaml.snakeyaml.Yaml;

/**
 * Parses each file of a folder by its extension. Writes what it has read, or the error, beside it as JSON: into ".plain" for the
 * format's own parser, and into ".spring" for the loader of Spring Cloud Alibaba.
 */
public class Parsers {
    private static final ObjectMapper JSON = new ObjectMapper().enable(JsonParser.Feature.ALLOW_COMMENTS);

    public static void main(String[] args) throws Exception {
        for (File file : new File(args[0]).listFiles()) {
            String extension = file.getName().replaceAll(".*\\.", "");
            write(file + ".plain", () -> parse(extension, Files.readAllBytes(file.toPath())));
            write(file + ".spring", () -> load(extension, Files.readString(file.toPath())));
        }
    }

    private static void write(String path, Callable<Object> reader) throws Exception {
        Object read;
        try {
            read = reader.call();
        } catch (Exception error) {
            read = error.toString();
        }
        JSON.writeValue(new File(path), read);
    }

    private static Object load(String extension, String content) throws Exception {
        List<Object> read = new ArrayList<>();
        for (var source : NacosDataParserHandler.getInstance().parseNacosData("file", content, extension)) {
            Map<String, Object> values = new TreeMap<>();
            for (String key : ((EnumerablePropertySource<?>) source).getPropertyNames()) {
                values.put(key, source.getProperty(key));
            }
            read.add(values);
        }
        return read;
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
