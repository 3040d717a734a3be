// The driver of sarama.
package main

import (
	"context"
	"errors"
	"log"
	"time"

	"github.com/IBM/sarama"

	"matrix/driver"
)

func configure(job driver.Job) *sarama.Config {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	if !job.Has("default_acks") {
		config.Producer.RequiredAcks = sarama.WaitForAll
	}
	if job.Has("idempotent") {
		config.Producer.Idempotent, config.Net.MaxOpenRequests = true, 1
	}
	if job.Has("committed") {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	if job.Has("user") {
		config.Net.SASL.Enable, config.Net.SASL.User, config.Net.SASL.Password = true, job["user"], job["user"]
	}
	if job.Has("min_bytes") {
		config.Consumer.Fetch.Min, config.Consumer.MaxWaitTime = int32(job.Number("min_bytes")), job.MaxWait()
	}
	return config
}

func produce(job driver.Job) {
	producer, err := sarama.NewSyncProducer(job.Brokers(), configure(job))
	driver.Must(err)
	for message := range driver.Messages {
		key, value := sarama.ByteEncoder(message.Key), sarama.ByteEncoder(message.Value)
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: job["topic"], Key: key, Value: value})
		driver.Settle(message.Key, err)
	}
}

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		driver.Deliver(int(message.Partition), message.Offset, message.Value, message.Timestamp)
		session.MarkMessage(message, "")
	}
	return nil
}

func consumeInGroup(job driver.Job) {
	group, err := sarama.NewConsumerGroup(job.Brokers(), job["group"], configure(job))
	driver.Must(err)
	for {
		if err := group.Consume(context.Background(), []string{job["topic"]}, handler{}); err != nil {
			driver.Report(err)
			time.Sleep(time.Second)
		}
	}
}

func consume(job driver.Job) {
	if job.Has("group") {
		consumeInGroup(job)
		return
	}
	consumer, err := sarama.NewConsumer(job.Brokers(), configure(job))
	driver.Must(err)
	partition, err := consumer.ConsumePartition(job["topic"], 0, sarama.OffsetOldest)
	driver.Must(err)
	for message := range partition.Messages() {
		driver.Deliver(0, message.Offset, message.Value, message.Timestamp)
	}
	driver.Must(errors.New("the channel of messages is closed"))
}

func main() {
	sarama.Logger = log.Default()
	driver.Run(produce, consume)
}
