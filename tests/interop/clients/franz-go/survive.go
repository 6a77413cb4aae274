// A producer and a member that outlive their cluster: see tests/interop/disaster.py for how this is run.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func survive() {
	endless := context.Background()
	both := client(kgo.DefaultProduceTopic(topic), kgo.ConsumerGroup(os.Getenv("GROUP")), kgo.ConsumeTopics(topic))
	go func() {
		for {
			fetches := both.PollFetches(endless)
			fetches.EachError(func(_ string, _ int32, err error) { fmt.Println("error of the consumer:", err) })
			fetches.EachRecord(func(record *kgo.Record) { fmt.Println("got", string(record.Value)) })
		}
	}()
	for number := 0; ; number++ {
		value := fmt.Sprintf("%s-%d", os.Getenv("NAME"), number)
		both.Produce(endless, kgo.KeyStringRecord(value, value), func(record *kgo.Record, err error) {
			if err != nil {
				fmt.Println("error of the producer:", err)
			} else {
				fmt.Println("acked", value, record.Partition, record.Offset)
			}
		})
		time.Sleep(50 * time.Millisecond)
	}
}
