// Reads a segment with Aiven's plugin, and uploads the result as another. src/tests/plugin.rs runs it.
// Arguments: a scratch directory, the topic id, the two segment ids, the segment's size, and the plugin's settings.

import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentId;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata.CustomMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentState;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager.IndexType;

public class Plugin {
    public static void main(String[] args) throws Exception {
        Path scratch = Path.of(args[0]);
        Map<String, String> settings = new HashMap<>();
        settings.put("storage.backend.class", "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage");
        for (int i = 5; i < args.length; i++) {
            String[] pair = args[i].split("=", 2);
            settings.put(pair[0], pair[1]);
        }
        RemoteStorageManager plugin = new io.aiven.kafka.tieredstorage.RemoteStorageManager();
        plugin.configure(settings);

        Path custom = scratch.resolve("custom");
        var source = segment(args, args[2], 100, Optional.of(new CustomMetadata(Files.readAllBytes(custom))));
        Path log = save(plugin.fetchLogSegment(source, 0), scratch.resolve("log"));
        Map<IndexType, Path> files = new HashMap<>();
        for (IndexType type : IndexType.values()) {
            files.put(type, save(plugin.fetchIndex(source, type), scratch.resolve(type.name())));
        }

        var data = new LogSegmentData(log, files.get(IndexType.OFFSET), files.get(IndexType.TIMESTAMP),
            Optional.of(files.get(IndexType.TRANSACTION)), files.get(IndexType.PRODUCER_SNAPSHOT),
            ByteBuffer.wrap(Files.readAllBytes(files.get(IndexType.LEADER_EPOCH))));
        Files.write(custom, plugin.copyLogSegmentData(segment(args, args[3], 200, Optional.empty()), data).get().value());
        // The plugin's thread pools would keep the JVM alive.
        System.exit(0);
    }

    static RemoteLogSegmentMetadata segment(String[] args, String id, long start, Optional<CustomMetadata> custom) {
        var partition = new TopicIdPartition(Uuid.fromString(args[1]), 3, "my-topic");
        return new RemoteLogSegmentMetadata(new RemoteLogSegmentId(partition, Uuid.fromString(id)), start, start + 99, 0, 1, 0,
            Integer.parseInt(args[4]), custom, RemoteLogSegmentState.COPY_SEGMENT_STARTED, Map.of(9, start));
    }

    static Path save(InputStream contents, Path path) throws Exception {
        try (contents) {
            return Files.write(path, contents.readAllBytes());
        }
    }
}
