package shim;

import java.security.*;
import java.util.*;

/** The key pairs of the TLS tests. Generating them takes longer than most tests, so each cluster gets those of the previous one again. */
public final class KeyPairs {
    private static final Map<String, List<KeyPair>> GENERATED = new HashMap<>();
    private static final Map<String, Integer> USED = new HashMap<>();

    private KeyPairs() { }

    /** A pair that differs from all others since {@link #reuse}. */
    public static synchronized KeyPair next(String algorithm) throws NoSuchAlgorithmException {
        var pairs = GENERATED.computeIfAbsent(algorithm, key -> new ArrayList<>());
        int count = USED.merge(algorithm, 1, Integer::sum);
        if (count > pairs.size()) {
            var generator = KeyPairGenerator.getInstance(algorithm);
            generator.initialize(algorithm.equals("EC") ? 256 : 2048);
            pairs.add(generator.generateKeyPair());
        }
        return pairs.get(count - 1);
    }

    static synchronized void reuse() {
        USED.clear();
    }
}
