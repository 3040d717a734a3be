import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** The Java side of the interop suite: one program, a command for each thing a scenario asks of the official client. */
public final class Interop {
    private Interop() {}

    public static void main(String[] args) throws Exception {
        List<String> rest = Arrays.asList(args).subList(1, args.length);
        switch (args[0]) {
            case "before", "after" -> RoundTrip.run(args[0], rest.get(0), Path.of(rest.get(1)), rest.get(2),
                Integer.parseInt(rest.get(3)), rest.subList(4, rest.size()));
            case "fill" -> Fill.run(rest);
            case "append" -> Fill.append(rest);
            case "sequence" -> Sequence.run(rest.get(0), Integer.parseInt(rest.get(1)), Path.of(rest.get(2)));
            case "read" -> Read.run(rest.get(0), Path.of(rest.get(1)));
            case "versions" -> Versions.run(rest.get(0), Path.of(rest.get(1)));
            case "acked" -> Acked.run(rest.get(0), rest.get(1), Path.of(rest.get(2)));
            case "send" -> Stream.send(rest.get(0), rest.get(1), Integer.parseInt(rest.get(2)), rest.get(3));
            case "follow" -> Stream.follow(rest.get(0), rest.get(1), rest.get(2), rest.get(3));
            case "transact" -> Transactions.live(rest.get(0), rest.get(1));
            case "share" -> Shares.run(rest.get(0), rest.get(1), Integer.parseInt(rest.get(2)));
            case "copy" -> Copy.run(rest.get(0), rest.get(1), rest.get(2), rest.get(3));
            case "copy-as" -> Copy.run(Clients.settings(rest.get(0), Map.of()), rest.get(1), rest.get(2), rest.get(3));
            case "reject" -> Shares.reject(rest.get(0), rest.get(1), rest.get(2));
            case "copy-by-streams" -> StreamsCopy.run(rest.get(0), rest.get(1), rest.get(2), rest.get(3));
            case "count" -> Counter.count(rest.get(0), rest.get(1), rest.get(2));
            case "regroup" -> Regrouper.run(rest.get(0), rest.get(1), rest.get(2));
            case "feed" -> Counter.feed(rest.get(0), rest.get(1), rest.get(2));
            case "chains" -> Chains.run(Path.of(rest.get(0)));
            case "logins" -> Logins.run(Path.of(rest.get(0)));
            case "administer" -> Administrator.run(rest.get(0));
            case "guarded-load" -> GuardedLoad.run(rest.get(0), rest.get(1), rest.get(2));
            case "read-settings" -> SettingReaders.run(Path.of(rest.get(0)), Path.of(rest.get(1)));
            case "write-delayed" -> Delayed.write(rest.get(0), rest.get(1));
            case "read-delayed" -> Delayed.read(rest.get(0), rest.get(1), rest.get(2));
            case "mirrored" -> Mirrored.run();
            case "parity-workload" -> ParityWorkload.run();
            case "parity-operator" -> ParityOperator.run(rest.get(0));
            case "soak-agent" -> new SoakAgent().run();
            default -> throw new IllegalArgumentException(args[0]);
        }
        // no client thread may hold the program back
        System.exit(0);
    }
}
