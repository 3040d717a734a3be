import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Answers the questions of the example avro_answers of ottla-schemas, with Avro for Java. */
public class AvroAnswers {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final GenericData MODEL = new GenericData().setFastReaderEnabled(false);

    public static void main(String[] args) throws IOException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            System.out.write(JSON.writeValueAsBytes(answer(JSON.readTree(line))));
            System.out.write('\n');
        }
        System.out.flush();
    }

    @SuppressWarnings("deprecation")
    private static ObjectNode answer(JsonNode question) throws IOException {
        ObjectNode answer = JSON.createObjectNode();
        List<Schema> imported = new ArrayList<>();
        Schema schema;
        Schema old;
        try {
            schema = parse(question, "schema", false, imported);
            old = question.has("old") ? parse(question, "old", false, new ArrayList<>()) : null;
        } catch (RuntimeException refusal) {
            return answer.put("error", refusal.toString());
        }
        answer.put("text", schema.toString(imported, false)).put("resolved", schema.toString());
        try {
            parse(question, "schema", true, new ArrayList<>());
            answer.putNull("invalid");
        } catch (RuntimeException refusal) {
            answer.put("invalid", refusal.toString());
        }
        if (old != null) {
            compare(schema, old, answer.putArray("findings"));
        }
        ArrayNode values = answer.putArray("data");
        for (JsonNode data : question.path("data")) {
            convert(schema, Base64.getDecoder().decode(data.asText()), values.addObject());
        }
        return answer;
    }

    private static Schema parse(JsonNode question, String key, boolean strict, List<Schema> imported) {
        Schema.Parser parser = new Schema.Parser(strict ? NameValidator.UTF_VALIDATOR : NameValidator.NO_VALIDATION);
        parser.setValidateDefaults(strict);
        question.path("imports").forEach(text -> imported.add(parser.parse(text.asText())));
        return parser.parse(question.get(key).asText());
    }

    private static void compare(Schema reader, Schema writer, ArrayNode findings) {
        try {
            for (var found : SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult().getIncompatibilities()) {
                findings.addArray().add(found.getType().name()).add(found.getLocation()).add(found.getMessage());
            }
        } catch (AvroRuntimeException ambiguous) {
            findings.addArray().add("AMBIGUOUS");
        }
    }

    private static void convert(Schema schema, byte[] data, ObjectNode result) {
        try {
            var decoder = DecoderFactory.get().binaryDecoder(data, null);
            Object value = new GenericDatumReader<>(schema, schema, MODEL).read(null, decoder);
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            // The encoder writes nothing for a record that takes no bytes, unless it is inside another value.
            Schema array = Schema.createArray(schema);
            Encoder encoder = EncoderFactory.get().jsonEncoder(array, out);
            new GenericDatumWriter<>(array, MODEL).write(Collections.singletonList(value), encoder);
            encoder.flush();
            result.put("json", out.toString(StandardCharsets.UTF_8));
        } catch (IOException | RuntimeException | StackOverflowError failure) {
            result.put("error", failure.toString());
        }
    }
}
