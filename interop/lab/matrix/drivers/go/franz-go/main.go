// The driver of franz-go, whose producer is idempotent by default.
package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"matrix/driver"
)

func connect(job driver.Job, options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(job.Brokers()...))
	if job.Has("user") {
		options = append(options, kgo.SASL(plain.Auth{User: job["user"], Pass: job["user"]}.AsMechanism()))
	}
	if job.Has("committed") {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if job.Has("auto_create") {
		options = append(options, kgo.AllowAutoTopicCreation())
	}
	if job.Has("idempotent") {
		// These jobs depend on the sizes of their batches.
		options = append(options, kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	if job.Has("group") {
		options = append(options, kgo.ConsumerGroup(job["group"]))
	}
	if job.Has("min_bytes") {
		options = append(options, kgo.FetchMinBytes(int32(job.Number("min_bytes"))), kgo.FetchMaxWait(job.MaxWait()))
	}
	client, err := kgo.NewClient(options...)
	driver.Must(err)
	return client
}

func produce(job driver.Job) {
	client := connect(job)
	for message := range driver.Messages {
		record := &kgo.Record{Topic: job["topic"], Key: message.Key, Value: message.Value}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { driver.Settle(message.Key, err) })
	}
	driver.Must(client.Flush(context.Background()))
}

func consume(job driver.Job) {
	client := connect(job, kgo.ConsumeTopics(job["topic"]))
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, _ int32, err error) { driver.Report(err) })
		fetches.EachRecord(func(record *kgo.Record) {
			driver.Deliver(int(record.Partition), record.Offset, record.Value, record.Timestamp)
		})
	}
}

func main() { driver.Run(produce, consume) }
