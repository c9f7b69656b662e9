import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.StringJoiner;
import java.util.TreeMap;

/** Parses each Base64 line of a file with java.util.Properties, and prints the result. */
class Properties {
    public static void main(String[] args) throws Exception {
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            StringJoiner out = new StringJoiner(" ");
            out.add("text:" + line);
            try {
                var read = new java.util.Properties();
                read.load(new ByteArrayInputStream(Base64.getDecoder().decode(line)));
                new TreeMap<>(read).forEach((key, value) -> out.add(encode(key) + ":" + encode(value)));
            } catch (IllegalArgumentException e) {
                out.add("refused");
            }
            System.out.println(out);
        }
    }

    static String encode(Object text) {
        // A lone surrogate becomes U+FFFD in UTF-16, as in Go, but "?" in UTF-8.
        var whole = new String(((String) text).getBytes(StandardCharsets.UTF_16BE), StandardCharsets.UTF_16BE);
        return Base64.getEncoder().encodeToString(whole.getBytes(StandardCharsets.UTF_8));
    }
}
