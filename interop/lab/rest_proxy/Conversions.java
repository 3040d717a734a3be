import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DurationProto;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.FieldMaskProto;
import com.google.protobuf.StructProto;
import com.google.protobuf.TimestampProto;
import com.google.protobuf.WrappersProto;
import com.google.protobuf.util.JsonFormat;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;

/** Converts JSON to records with the libraries of Confluent's REST Proxy. Each line has a format, a schema and the JSON as text. */
public class Conversions {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final FileDescriptor[] IMPORTS = {
        TimestampProto.getDescriptor(), DurationProto.getDescriptor(), StructProto.getDescriptor(),
        WrappersProto.getDescriptor(), FieldMaskProto.getDescriptor(),
    };

    public static void main(String[] args) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            ObjectNode answer = JSON.createObjectNode();
            try {
                convert(JSON.readTree(line), answer);
            } catch (Exception refusal) {
                answer.put("error", refusal.toString());
            }
            System.out.write(JSON.writeValueAsBytes(answer));
            System.out.write('\n');
        }
        System.out.flush();
    }

    /** Like the proxy, this reads the JSON into a tree first. */
    private static void convert(JsonNode question, ObjectNode answer) throws Exception {
        JsonNode data = JSON.readTree(question.get("json").asText());
        String schema = question.get("schema").asText();
        switch (question.get("format").asText()) {
            case "avro" -> answer.put("bytes", avro(new Schema.Parser().parse(schema), JSON.writeValueAsString(data)));
            case "protobuf" -> {
                var file = FileDescriptorProto.parseFrom(Base64.getDecoder().decode(schema));
                Descriptor type = FileDescriptor.buildFrom(file, IMPORTS).getMessageTypes().getFirst();
                var builder = DynamicMessage.newBuilder(type);
                JsonFormat.parser().merge(JSON.writeValueAsString(data), builder);
                answer.put("bytes", builder.build().toByteArray());
                answer.put("json", print(builder.build()));
            }
            default -> answer.put("bytes", JSON.writeValueAsBytes(data));
        }
    }

    @SuppressWarnings("deprecation")
    private static String print(DynamicMessage message) throws IOException {
        return JsonFormat.printer().includingDefaultValueFields().print(message);
    }

    private static byte[] avro(Schema schema, String json) throws IOException {
        Object value = new GenericDatumReader<>(schema).read(null, DecoderFactory.get().jsonDecoder(schema, json));
        var bytes = new ByteArrayOutputStream();
        new GenericDatumWriter<>(schema).write(value, EncoderFactory.get().directBinaryEncoder(bytes, null));
        return bytes.toByteArray();
    }
}
