package prompts;

import ai.Samples;
import com.alibaba.nacos.api.ai.AiFactory;
import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.listener.AbstractNacosPromptListener;
import com.alibaba.nacos.api.ai.listener.NacosPromptEvent;
import com.alibaba.nacos.api.ai.model.prompt.Prompt;
import com.alibaba.nacos.api.exception.NacosException;
import driver.Driver;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.zip.ZipInputStream;

/**
 * Runs the commands of the tests of prompts and skills. `clients/README.md` lists them.
 *
 * <p>A process has one client, because the SDK passes each event to the listeners of all its clients.
 */
public final class Subscriber {
    private final Map<Selection, List<String>> events = new HashMap<>();
    private AiService client;

    /** The arguments `NAME`, `NAME version VERSION` or `NAME label LABEL`. */
    private record Selection(String name, String version, String label) {
        static Selection of(String[] words) {
            var kind = words.length > 3 ? words[3] : "";
            return new Selection(words[2], kind.equals("version") ? words[4] : null, kind.equals("label") ? words[4] : null);
        }
    }

    public static void main(String[] arguments) throws Exception {
        Driver.keepIn(Path.of(arguments[1]));
        var subscriber = new Subscriber();
        var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (var line = commands.readLine(); line != null; line = commands.readLine()) {
            try {
                Driver.say("done " + subscriber.run(arguments[0], line.split(" ")));
            } catch (NacosException error) {
                Driver.say(error.getErrCode() == NacosException.NOT_FOUND ? "done not found" : "error " + error);
            } catch (Exception | AssertionError error) {
                Driver.say("error " + error);
            }
        }
        // Does not wait for threads of the client.
        Runtime.getRuntime().halt(0);
    }

    private String run(String servers, String[] words) throws Exception {
        return switch (words[0]) {
            case "start" -> start(servers, words[1]);
            case "subscribe" -> subscribe(Selection.of(words));
            case "heard" -> String.join(", ", events.get(Selection.of(words)));
            case "read" -> read(Selection.of(words));
            case "download" -> download(Selection.of(words));
            case "release" -> Cards.release(client);
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        };
    }

    private String start(String servers, String transport) throws Exception {
        var settings = Samples.login(servers);
        settings.put("nacosAiTransportMode", transport);
        settings.put("nacosAiPromptCacheUpdateInterval", "200");
        client = AiFactory.createAiService(settings);
        return "started";
    }

    private String subscribe(Selection of) throws Exception {
        var heard = new CopyOnWriteArrayList<String>();
        events.put(of, heard);
        return describe(client.subscribePrompt(of.name(), of.version(), of.label(), new AbstractNacosPromptListener() {
            @Override
            public void onEvent(NacosPromptEvent event) {
                heard.add(describe(event.getPrompt()));
            }
        }));
    }

    private String read(Selection of) throws Exception {
        return describe(of.version() != null ? client.getPromptByVersion(of.name(), of.version())
            : of.label() != null ? client.getPromptByLabel(of.name(), of.label()) : client.getPrompt(of.name()));
    }

    private String download(Selection of) throws Exception {
        var bytes = of.version() != null ? client.downloadSkillZipByVersion(of.name(), of.version())
            : of.label() != null ? client.downloadSkillZipByLabel(of.name(), of.label()) : client.downloadSkillZip(of.name());
        var files = new TreeSet<String>();
        try (var zip = new ZipInputStream(new ByteArrayInputStream(bytes))) {
            for (var entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                files.add(entry.getName() + " " + Base64.getEncoder().encodeToString(zip.readAllBytes()));
            }
        }
        return String.join(", ", files);
    }

    private static String describe(Prompt prompt) {
        return prompt == null ? "not found" : prompt.getVersion() + " " + prompt.render(Map.of("guest", "Ada"));
    }
}
