package shim;

import java.util.*;
import java.util.regex.Pattern;

/** One series of a Prometheus scrape. */
record Sample(Map<String, String> labels, double value) {
    private static final Pattern LABEL = Pattern.compile("(\\w+)=\"((?:[^\"\\\\]|\\\\.)*)\"");

    /** The series of one family. */
    static List<Sample> parse(String scrape, String family) {
        var samples = new ArrayList<Sample>();
        for (String line : scrape.lines().filter(line -> line.startsWith(family + "{") || line.startsWith(family + " ")).toList()) {
            var labels = new HashMap<String, String>();
            LABEL.matcher(line).results().forEach(label -> labels.put(label.group(1), label.group(2).replaceAll("\\\\(.)", "$1")));
            samples.add(new Sample(labels, Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1).replace("Inf", "Infinity"))));
        }
        return samples;
    }
}
