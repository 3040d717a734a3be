// Package driver has the input and output of the Go drivers, which lab/matrix/driver.py defines. A process runs one job.
package driver

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Job has the options of a producer or a consumer.
type Job map[string]string

// Message is a record to send.
type Message struct{ Key, Value []byte }

var input = bufio.NewScanner(os.Stdin)

func (job Job) Has(option string) bool   { return job[option] != "" }
func (job Job) Number(option string) int { return number(job[option]) }
func (job Job) Brokers() []string        { return strings.Split(job["bootstrap"], ",") }
func (job Job) MaxWait() time.Duration {
	return time.Duration(job.Number("max_wait_ms")) * time.Millisecond
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	Must(err)
	return value
}

func say(event map[string]any) {
	line, err := json.Marshal(event)
	if err != nil {
		panic(err)
	}
	fmt.Println(string(line))
}

// Run reads the job, and runs it.
func Run(produce, consume func(Job)) {
	if !input.Scan() {
		return
	}
	job := Job{}
	for _, word := range strings.Fields(input.Text()) {
		key, value, _ := strings.Cut(word, "=")
		job[key] = value
	}
	say(map[string]any{"started": true})
	if job["mode"] == "produce" {
		produce(job)
	} else {
		consume(job)
	}
}

// Must ends the process after an error.
func Must(err error) {
	if err != nil {
		say(map[string]any{"fatal": err.Error()})
		os.Exit(1)
	}
}

// Report prints an error after which the application can go on.
func Report(err error) { say(map[string]any{"error": err.Error()}) }

// Deliver prints a record, and ends the process after the last one.
func Deliver(partition int, offset int64, value []byte, timestamp time.Time) {
	name, _, _ := strings.Cut(string(value), " ")
	say(map[string]any{"partition": partition, "offset": offset, "name": name, "size": len(value), "time": timestamp.UnixMilli()})
	if strings.HasPrefix(name, "last") {
		os.Exit(0)
	}
}

// Settle prints the outcome of a send.
func Settle(key []byte, err error) {
	if err != nil {
		say(map[string]any{"failed": string(key), "error": err.Error()})
	} else {
		say(map[string]any{"acked": string(key)})
	}
}

// Messages yields the records of the input, up to an empty line.
func Messages(yield func(Message) bool) {
	for input.Scan() && input.Text() != "" {
		for _, word := range strings.Fields(input.Text()) {
			name, size, _ := strings.Cut(word, "=")
			if !yield(Message{[]byte(name), []byte(name + " " + strings.Repeat("x", number(size)))}) {
				return
			}
		}
	}
}
