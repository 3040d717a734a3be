// The kafka-go writer of lab/delivery, which describes its input and output. The arguments are the brokers and the topic.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
)

func message(fields []string) kafka.Message {
	result := kafka.Message{Key: []byte(fields[0])}
	for index, name := range []string{"ottla.deliver.id", "ottla.deliver.at"} {
		if text := fields[index+1]; text != "-" {
			result.Headers = append(result.Headers, kafka.Header{Key: name, Value: []byte(text)})
		}
	}
	if fields[3] != "-" {
		result.Value = []byte(fields[3])
	}
	return result
}

func main() {
	writer := &kafka.Writer{
		Addr:         kafka.TCP(strings.Split(os.Args[1], ",")...),
		Topic:        os.Args[2],
		Balancer:     &kafka.Hash{},
		RequiredAcks: kafka.RequireAll,
		BatchTimeout: 10 * time.Millisecond,
		Transport:    &kafka.Transport{MetadataTTL: time.Second},
	}
	var group []kafka.Message
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if fields := strings.Fields(input.Text()); len(fields) > 1 {
			group = append(group, message(fields))
			continue
		}
		// The writer is not idempotent, but each record has an id, so a repeated one replaces the first.
		for err := writer.WriteMessages(context.Background(), group...); err != nil; err = writer.WriteMessages(context.Background(), group...) {
			log.Print(err)
			time.Sleep(100 * time.Millisecond)
		}
		group = nil
		fmt.Println("done")
	}
}
