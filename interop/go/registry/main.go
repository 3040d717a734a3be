// Command registry writes and reads records with franz-go and its package sr.
// lab/schema_registry/round_trips.py defines the input and the output.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

const idHeader = "__value_schema_id"

var framing sr.ConfluentHeader

type job struct {
	Registry, Bootstrap string
	Type                sr.SchemaType
	Reference           struct{ Name, Schema string }
	Versions            []struct {
		Schema string
		Value  json.RawMessage
	}
	Topics []topic
	Count  int
}

type topic struct {
	Name    string
	Headers bool
}

type decoded struct {
	Value   json.RawMessage `json:"value"`
	Headers bool            `json:"headers"`
}

func main() {
	text, err := os.ReadFile(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	var job job
	if err := json.Unmarshal(text, &job); err != nil {
		log.Fatal(err)
	}
	registry, err := sr.NewClient(sr.URLs(job.Registry), sr.HTTPClient(&http.Client{Timeout: time.Minute}))
	if err != nil {
		log.Fatal(err)
	}
	phase := read
	if os.Args[1] == "write" {
		phase = write
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	results := map[string][]any{}
	for _, topic := range job.Topics {
		if results[topic.Name], err = phase(ctx, registry, job, topic); err != nil {
			log.Fatalf("%s: %v", topic.Name, err)
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatal(err)
	}
}

func write(ctx context.Context, registry *sr.Client, job job, topic topic) ([]any, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(job.Bootstrap), kgo.DefaultProduceTopic(topic.Name), kgo.AllowAutoTopicCreation())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	name := job.Reference.Name
	referenced, err := registry.CreateSchema(ctx, name, sr.Schema{Schema: job.Reference.Schema, Type: job.Type})
	if err != nil {
		return nil, err
	}
	references := []sr.SchemaReference{{Name: name, Subject: name, Version: referenced.Version}}
	var outcomes []any
	for _, version := range job.Versions {
		schema := sr.Schema{Schema: version.Schema, Type: job.Type, References: references}
		// The JavaScript client needs full type names in Protobuf descriptors, and the registry keeps names as they were registered.
		registered, err := registry.CreateSchema(sr.WithParams(ctx, sr.Normalize), topic.Name+"-value", schema)
		if refusal, ok := errors.AsType[*sr.ResponseError](err); ok && refusal.StatusCode == http.StatusConflict {
			outcomes = append(outcomes, []int{refusal.StatusCode, refusal.ErrorCode})
			continue
		} else if err != nil {
			return nil, err
		}
		record, err := serialize(ctx, registry, registered, version.Value, topic.Headers)
		if err != nil {
			return nil, err
		}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return nil, err
		}
		outcomes = append(outcomes, nil)
	}
	return outcomes, nil
}

func serialize(ctx context.Context, registry *sr.Client, schema sr.SubjectSchema, value []byte, headers bool) (*kgo.Record, error) {
	codec, err := newCodec(ctx, registry, schema.Schema)
	if err != nil {
		return nil, err
	}
	index, data, err := codec.encode(value)
	if err != nil {
		return nil, err
	}
	if headers {
		id, err := framing.AppendEncodeGUID(nil, schema.GUID, index)
		return &kgo.Record{Value: data, Headers: []kgo.RecordHeader{{Key: idHeader, Value: id}}}, err
	}
	prefix, err := framing.AppendEncode(nil, schema.ID, index)
	return &kgo.Record{Value: append(prefix, data...)}, err
}

func read(ctx context.Context, registry *sr.Client, job job, topic topic) ([]any, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(job.Bootstrap), kgo.ConsumeTopics(topic.Name))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var records []any
	for len(records) < job.Count {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, record := range fetches.Records() {
			value, err := deserialize(ctx, registry, record)
			if err != nil {
				return nil, fmt.Errorf("offset %d: %w", record.Offset, err)
			}
			records = append(records, value)
		}
	}
	return records, nil
}

func deserialize(ctx context.Context, registry *sr.Client, record *kgo.Record) (decoded, error) {
	framed, headers := record.Value, false
	for _, header := range record.Headers {
		if header.Key == idHeader {
			framed, headers = append(append([]byte{}, header.Value...), record.Value...), true
		}
	}
	id, guid, data, err := framing.DecodeIDOrGUID(framed)
	if err != nil {
		return decoded{}, err
	}
	var schema sr.SubjectSchema
	if headers {
		schema, err = registry.SchemaByGUID(ctx, guid)
	} else {
		schema.Schema, err = registry.SchemaByID(ctx, id)
	}
	if err != nil {
		return decoded{}, err
	}
	codec, err := newCodec(ctx, registry, schema.Schema)
	if err != nil {
		return decoded{}, err
	}
	value, err := codec.decode(data)
	return decoded{value, headers}, err
}
