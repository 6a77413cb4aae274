// kafka-go against a broker: see tests/interop/interop.py for how this is run.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
)

var (
	topic   = os.Getenv("TOPIC")
	brokers = strings.Split(os.Getenv("BOOTSTRAP"), ",")
	admin   = &kafka.Client{Addr: kafka.TCP(brokers...), Transport: &kafka.Transport{MetadataTTL: 100 * time.Millisecond}}
	patient context.Context
)

func check(good bool, format string, arguments ...any) {
	if !good {
		fmt.Fprintf(os.Stderr, format+"\n", arguments...)
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	check(err == nil, "%v", err)
	return value
}

func tryToMakeTopic(partitions int) error {
	wanted := []kafka.TopicConfig{{Topic: topic, NumPartitions: partitions, ReplicationFactor: 3}}
	return must(admin.CreateTopics(patient, &kafka.CreateTopicsRequest{Topics: wanted})).Errors[topic]
}

// produce makes the topic first.
func produce(messages []kafka.Message, codec kafka.Compression) {
	check(tryToMakeTopic(1) == nil, "the topic was not made")
	writer := kafka.Writer{Addr: admin.Addr, Transport: admin.Transport, Topic: topic, RequiredAcks: kafka.RequireAll,
		Compression: codec, BatchTimeout: 5 * time.Millisecond}
	err := writer.WriteMessages(patient, messages...)
	check(err == nil, "a record was not taken: %v", err)
}

func newReader(group string) *kafka.Reader {
	return kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: topic, GroupID: group, MaxWait: time.Second})
}

func take(reader *kafka.Reader, count int) []kafka.Message {
	var messages []kafka.Message
	for len(messages) < count {
		messages = append(messages, must(reader.FetchMessage(patient)))
	}
	return messages
}

func plain(count int) []kafka.Message {
	var messages []kafka.Message
	for i := range count {
		value := fmt.Sprintf("value-%d %s", i, strings.Repeat("abc", 30))
		messages = append(messages, kafka.Message{Key: fmt.Appendf(nil, "key-%d", i), Value: []byte(value)})
	}
	return messages
}

// roundTrip checks keys and values, and answers what came.
func roundTrip(sent []kafka.Message, codec kafka.Compression) []kafka.Message {
	produce(sent, codec)
	got := take(newReader(""), len(sent))
	for i, one := range got {
		same := one.Offset == int64(i) && bytes.Equal(one.Key, sent[i].Key) && bytes.Equal(one.Value, sent[i].Value)
		check(same, "record %d came as %.40q at offset %d", i, one.Value, one.Offset)
	}
	return got
}

func create() {
	check(tryToMakeTopic(3) == nil, "the topic was not made")
	cluster := must(admin.Metadata(patient, &kafka.MetadataRequest{Topics: []string{topic}}))
	check(len(cluster.Brokers) == 3, "not three brokers")
	check(len(cluster.Topics[0].Partitions) == 3, "not 3 partitions")
	check(len(cluster.Topics[0].Partitions[0].Replicas) == 3, "not three replicas")
	check(errors.Is(tryToMakeTopic(3), kafka.TopicAlreadyExists), "a topic could be created twice")
}

func produceWith(codec kafka.Compression) func() {
	return func() { roundTrip(plain(500), codec) }
}

func assignment() {
	produce(plain(300), 0)
	first, end, err := must(kafka.DialLeader(patient, "tcp", brokers[0], topic, 0)).ReadOffsets()
	check(err == nil && first == 0 && end == 300, "the log is from %d to %d: %v", first, end, err)
	reader := newReader("")
	check(take(reader, 300)[299].Offset == 299, "not all records came")
	check(reader.SetOffset(295) == nil && take(reader, 1)[0].Offset == 295, "seeking near the end")
}

func timestamps() {
	base := time.UnixMilli(time.Now().UnixMilli() - 3_600_000) // what is older than retention.ms goes at once
	messages := plain(100)
	for i := range messages {
		messages[i].Time = base.Add(time.Duration(i) * time.Second)
	}
	produce(messages, 0)
	reader := newReader("")
	check(reader.SetOffsetAt(patient, base.Add(41500*time.Millisecond)) == nil, "the time was not found")
	got := take(reader, 1)[0]
	check(got.Offset == 42 && got.Time.Equal(messages[42].Time), "got offset %d of %v", got.Offset, got.Time)
}

func headers() {
	sent := []kafka.Header{{Key: "trace", Value: []byte("1")}, {Key: "trace", Value: []byte("2")}, {Key: "empty"}}
	got := roundTrip([]kafka.Message{{Value: []byte("v"), Headers: sent}}, 0)[0].Headers
	same := func(a, b kafka.Header) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	check(slices.EqualFunc(got, sent, same), "headers came as %v", got)
}

func nulls() {
	got := roundTrip([]kafka.Message{{Value: []byte("only a value")}, {Key: []byte("only a key")}}, 0)
	check(got[0].Key == nil && got[1].Value == nil, "came as %v", got)
}

func large() {
	big := kafka.Message{Value: make([]byte, 999_000)}
	must(rand.Read(big.Value))
	roundTrip([]kafka.Message{big, big, big}, 0)
}

func commit() {
	produce(plain(100), 0)
	first := newReader(topic + "-group")
	check(first.CommitMessages(patient, take(first, 40)...) == nil && first.Close() == nil, "the commit failed")
	next := take(newReader(topic+"-group"), 1)[0]
	check(next.Offset == 40, "resumes at %d", next.Offset)
}

// The library tells of an assignment only through its logger, as a map from partitions to offsets.
func tellAssignment(format string, arguments ...any) {
	if line := fmt.Sprintf(format, arguments...); strings.HasPrefix(line, "subscribed to topics and partitions") {
		fmt.Println("assigned", strings.Count(line, "partition:"))
	}
}

// The library's reader passes the markers of transactions on as if they were records.
func isMarker(message kafka.Message) bool {
	return len(message.Key) == 4 && bytes.HasPrefix(message.Key, []byte{0, 0, 0}) && len(message.Value) == 6
}

func member() {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: topic, GroupID: topic + "-group",
		SessionTimeout: 6 * time.Second, HeartbeatInterval: 500 * time.Millisecond,
		CommitInterval: 200 * time.Millisecond, Logger: kafka.LoggerFunc(tellAssignment)})
	for {
		if message := must(reader.ReadMessage(context.Background())); !isMarker(message) {
			fmt.Println("got", string(message.Value))
		}
	}
}

func main() {
	var cancel context.CancelFunc
	patient, cancel = context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	features := map[string]func(){
		"create": create, "assignment": assignment, "timestamps": timestamps, "headers": headers, "nulls": nulls,
		"large": large, "commit": commit, "member": member,
		"produce-none":   produceWith(0),
		"produce-gzip":   produceWith(kafka.Gzip),
		"produce-snappy": produceWith(kafka.Snappy),
		"produce-lz4":    produceWith(kafka.Lz4),
		"produce-zstd":   produceWith(kafka.Zstd),
	}
	features[os.Args[1]]()
}
