// The driver of kafka-go, which has no idempotent producer.
package main

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl/plain"

	"matrix/driver"
)

func login(job driver.Job) plain.Mechanism {
	return plain.Mechanism{Username: job["user"], Password: job["user"]}
}

func produce(job driver.Job) {
	writer := &kafka.Writer{
		Addr:                   kafka.TCP(job.Brokers()...),
		Topic:                  job["topic"],
		AllowAutoTopicCreation: job.Has("auto_create"),
		// The default would allow one write a second.
		BatchTimeout: 10 * time.Millisecond,
	}
	if !job.Has("default_acks") {
		writer.RequiredAcks = kafka.RequireAll
	}
	if job.Has("user") {
		writer.Transport = &kafka.Transport{SASL: login(job)}
	}
	for message := range driver.Messages {
		driver.Settle(message.Key, writer.WriteMessages(context.Background(), kafka.Message{Key: message.Key, Value: message.Value}))
	}
}

func consume(job driver.Job) {
	config := kafka.ReaderConfig{Brokers: job.Brokers(), Topic: job["topic"], GroupID: job["group"]}
	if job.Has("committed") {
		config.IsolationLevel = kafka.ReadCommitted
	}
	if job.Has("user") {
		config.Dialer = &kafka.Dialer{Timeout: 10 * time.Second, SASLMechanism: login(job)}
	}
	if job.Has("min_bytes") {
		config.MinBytes, config.MaxBytes, config.MaxWait = job.Number("min_bytes"), 1e6, job.MaxWait()
	}
	reader := kafka.NewReader(config)
	for {
		message, err := reader.FetchMessage(context.Background())
		if err == nil {
			driver.Deliver(message.Partition, message.Offset, message.Value, message.Time)
			if job.Has("group") {
				err = reader.CommitMessages(context.Background(), message)
			}
		}
		if err != nil {
			driver.Report(err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func main() { driver.Run(produce, consume) }
