package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A codec converts between JSON and a format. Package sr leaves that to other libraries.
type codec interface {
	// encode returns the message indexes, which only Protobuf has, and the data.
	encode(value []byte) ([]int, []byte, error)
	// decode takes all that follows the schema's id.
	decode(data []byte) ([]byte, error)
}

// newCodec uses only texts from the registry, so other parsers check what it prints.
func newCodec(ctx context.Context, registry *sr.Client, schema sr.Schema) (codec, error) {
	texts := map[string]string{}
	for _, reference := range schema.References {
		referenced, err := registry.SchemaByVersion(ctx, reference.Subject, reference.Version)
		if err != nil {
			return nil, err
		}
		texts[reference.Name] = referenced.Schema.Schema
	}
	switch schema.Type {
	case sr.TypeAvro:
		return newAvroCodec(schema.Schema, texts)
	case sr.TypeProtobuf:
		return newProtobufCodec(ctx, schema.Schema, texts)
	default:
		return jsonCodec{}, nil
	}
}

// A jsonCodec does not validate.
type jsonCodec struct{}

func (jsonCodec) encode(value []byte) ([]int, []byte, error) { return nil, value, nil }

func (jsonCodec) decode(data []byte) ([]byte, error) { return data, nil }

type avroCodec struct{ schema avro.Schema }

func newAvroCodec(text string, references map[string]string) (codec, error) {
	var names avro.SchemaCache
	for _, reference := range references {
		if _, err := avro.ParseWithCache(reference, "", &names); err != nil {
			return nil, err
		}
	}
	schema, err := avro.ParseWithCache(text, "", &names)
	return avroCodec{schema}, err
}

func (c avroCodec) encode(value []byte) ([]int, []byte, error) {
	var order struct {
		ID       string `avro:"id"`
		Amount   int    `avro:"amount"`
		Customer struct {
			Name string `avro:"name"`
		} `avro:"customer"`
		Tags []string `avro:"tags"`
		Note string   `avro:"note"`
	}
	if err := json.Unmarshal(value, &order); err != nil {
		return nil, nil, err
	}
	data, err := avro.Marshal(c.schema, order)
	return nil, data, err
}

func (c avroCodec) decode(data []byte) ([]byte, error) {
	var order any
	if err := avro.Unmarshal(c.schema, data, &order); err != nil {
		return nil, err
	}
	return json.Marshal(order)
}

type protobufCodec struct {
	messages protoreflect.MessageDescriptors
}

func newProtobufCodec(ctx context.Context, text string, files map[string]string) (codec, error) {
	const name = "order.proto"
	files[name] = text
	sources := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(sources)}
	compiled, err := compiler.Compile(ctx, name)
	if err != nil {
		return nil, err
	}
	return protobufCodec{compiled[0].Messages()}, nil
}

func (c protobufCodec) encode(value []byte) ([]int, []byte, error) {
	descriptor := c.messages.ByName("Order")
	order := dynamicpb.NewMessage(descriptor)
	if err := protojson.Unmarshal(value, order); err != nil {
		return nil, nil, err
	}
	data, err := proto.Marshal(order)
	return []int{descriptor.Index()}, data, err
}

func (c protobufCodec) decode(data []byte) ([]byte, error) {
	index, data, err := framing.DecodeIndex(data, 1)
	if err != nil {
		return nil, err
	}
	if index[0] < 0 || index[0] >= c.messages.Len() {
		return nil, fmt.Errorf("the schema has no message %d", index[0])
	}
	order := dynamicpb.NewMessage(c.messages.Get(index[0]))
	if err := proto.Unmarshal(data, order); err != nil {
		return nil, err
	}
	return protojson.Marshal(order)
}
