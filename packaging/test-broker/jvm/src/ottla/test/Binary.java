package ottla.test;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import com.sun.security.auth.module.UnixSystem;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.Set;

/**
 * The executable, which is unpacked from the jar into the user's cache. Not responsible for running it.
 *
 * <pre>
 * I1  only the user and root can change the executable, or replace a directory on its path
 * I2  the executable has its final name only when it is complete and synced, so JVMs share the cache without a lock
 * </pre>
 */
final class Binary {
    private static final Set<PosixFilePermission> PRIVATE = PosixFilePermissions.fromString("rwx------");
    private static final int WRITABLE_BY_OTHERS = 0022;
    private static final int STICKY = 01000;
    /** The age at which a partial file cannot belong to a running JVM. */
    private static final Duration ABANDONED = Duration.ofHours(1);

    private final String resource;
    private final String sha256;
    private final long size;

    private Binary(String resource, Properties manifest) {
        this.resource = resource;
        this.sha256 = manifest.getProperty("sha256");
        this.size = Long.parseLong(manifest.getProperty("size"));
    }

    /** The path of an executable that is safe to run. The lock makes parallel tests unpack it once. */
    static synchronized Path locate() {
        String platform = platform();
        String named = variable("OTTLA_BINARY");
        if (named != null) {
            try {
                return requireExecutable(Path.of(named).toRealPath());
            } catch (IOException error) {
                throw new TestBrokerException("OTTLA_BINARY cannot be used: " + describe(error) + ".");
            }
        }
        Binary binary = inJar(platform);
        List<String> problems = new ArrayList<>();
        for (Path cache : caches()) {
            try {
                return binary.cachedIn(cache);
            } catch (IOException error) {
                problems.add(describe(error));
            }
        }
        throw new TestBrokerException("The test broker cannot be unpacked: " + String.join("; ", problems)
                + ". Set OTTLA_CACHE_DIR to a directory that only you can write, and that allows programs.");
    }

    private static String platform() {
        String name = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        String arch = System.getProperty("os.arch");
        if (!name.startsWith("linux") && !name.startsWith("mac")) {
            throw new TestBrokerException("The test broker runs on Linux and macOS, not on " + System.getProperty("os.name")
                    + ". On Windows, run the tests in WSL.");
        }
        return (name.startsWith("mac") ? "macos-" : "linux-") + (arch.equals("amd64") ? "x86_64" : arch);
    }

    private static Binary inJar(String platform) {
        String resource = "bin/" + platform + "/ottla";
        try (InputStream in = Binary.class.getResourceAsStream(resource + ".properties")) {
            if (in == null) {
                throw new TestBrokerException("This ottla-test-broker jar has no binary for " + platform
                        + ". Install the jar that was built on that platform, or set OTTLA_BINARY.");
            }
            Properties manifest = new Properties();
            manifest.load(in);
            return new Binary(resource, manifest);
        } catch (IOException error) {
            throw new TestBrokerException("The ottla-test-broker jar cannot be read: " + describe(error), error);
        }
    }

    /** The directories to try. The temporary one serves users without a home directory, as in many containers. */
    private static List<Path> caches() {
        String named = variable("OTTLA_CACHE_DIR");
        if (named != null) {
            return List.of(Path.of(named));
        }
        String xdg = variable("XDG_CACHE_HOME");
        String home = variable("HOME");
        Path cache = xdg != null ? Path.of(xdg) : Path.of(home != null ? home : System.getProperty("user.home"), ".cache");
        Path temporary = Path.of(System.getProperty("java.io.tmpdir"), "ottla-cache-" + userId());
        return cache.isAbsolute() ? List.of(cache.resolve("ottla"), temporary) : List.of(temporary);
    }

    private Path cachedIn(Path cache) throws IOException {
        Path parent = privateDirectory(cache);
        Path file = privateDirectory(parent.resolve(sha256)).resolve("ottla");
        boolean intact = Files.isRegularFile(file, NOFOLLOW_LINKS) && Files.size(file) == size
                && Files.getPosixFilePermissions(file).equals(PRIVATE);
        if (!intact) {
            unpack(file);
        }
        return requireExecutable(file);
    }

    private static Path privateDirectory(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(PRIVATE));
        }
        Path real = directory.toRealPath();
        requireProtected(real);
        return real;
    }

    private void unpack(Path file) throws IOException {
        removeAbandoned(file.getParent());
        Path partial = Files.createTempFile(file.getParent(), "ottla", ".partial");
        try {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            try (InputStream in = new DigestInputStream(Binary.class.getResourceAsStream(resource), digest);
                    FileOutputStream out = new FileOutputStream(partial.toFile())) {
                in.transferTo(out);
                out.getFD().sync();
            }
            if (!HexFormat.of().formatHex(digest.digest()).equals(sha256)) {
                throw new TestBrokerException("The binary in the ottla-test-broker jar is damaged. Install the jar again.");
            }
            Files.setPosixFilePermissions(partial, PRIVATE);
            Files.move(partial, file, StandardCopyOption.ATOMIC_MOVE);
        } catch (NoSuchAlgorithmException error) {
            throw new TestBrokerException("The test broker cannot be unpacked, since this JVM lacks SHA-256.", error);
        } finally {
            Files.deleteIfExists(partial);
        }
    }

    /** Removes the partial files of JVMs that were killed while they unpacked. */
    private static void removeAbandoned(Path directory) throws IOException {
        long limit = Instant.now().minus(ABANDONED).toEpochMilli();
        try (DirectoryStream<Path> partials = Files.newDirectoryStream(directory, "ottla*.partial")) {
            for (Path partial : partials) {
                // The time is 0 for a file that another JVM has just renamed.
                if (partial.toFile().lastModified() < limit) {
                    Files.deleteIfExists(partial);
                }
            }
        }
    }

    private static Path requireExecutable(Path file) throws IOException {
        if (!Files.isRegularFile(file)) {
            throw new IOException(file + " is not a file");
        }
        requireProtected(file.getParent());
        requireProtected(file);
        if (!Files.isExecutable(file)) {
            boolean hasBit = Files.getPosixFilePermissions(file).contains(
                    attribute(file, "uid") == userId() ? PosixFilePermission.OWNER_EXECUTE : PosixFilePermission.OTHERS_EXECUTE);
            throw new IOException(file + (hasBit ? " is on a file system that is mounted noexec" : " has no execute permission (chmod +x)"));
        }
        return file;
    }

    /** Checks I1 for a path without links. A sticky ancestor such as /tmp passes, since others cannot rename its entries. */
    private static void requireProtected(Path real) throws IOException {
        int user = userId();
        for (Path path = real; path != null; path = path.getParent()) {
            int owner = attribute(path, "uid");
            int mode = attribute(path, "mode");
            if (owner != user && owner != 0) {
                throw new IOException(path + " belongs to another user");
            }
            if ((mode & WRITABLE_BY_OTHERS) != 0 && (path.equals(real) || (mode & STICKY) == 0)) {
                throw new IOException(path + " can be written by other users (chmod go-w)");
            }
        }
    }

    private static int attribute(Path path, String name) throws IOException {
        return (Integer) Files.getAttribute(path, "unix:" + name, NOFOLLOW_LINKS);
    }

    private static int userId() {
        try {
            // The first choice, since UnixSystem reports 0 for a user who is not in /etc/passwd.
            return (Integer) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
        } catch (IOException noProcFileSystem) {
            return (int) new UnixSystem().getUid();
        }
    }

    private static String variable(String name) {
        String value = System.getenv(name);
        return value == null || value.isEmpty() ? null : value;
    }

    private static String describe(IOException error) {
        if (error instanceof NoSuchFileException) {
            return error.getMessage() + " does not exist";
        }
        // The message of such an exception is only a path.
        boolean lacksReason = error instanceof FileSystemException failure && failure.getReason() == null;
        return lacksReason ? error.getMessage() + " (" + error.getClass().getSimpleName() + ")" : error.getMessage();
    }
}
