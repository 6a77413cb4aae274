// A producer and a member that outlive their tokens: see tests/interop/oidc.py for how this is run.
package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// connectionCounts is a hook. Each connection authenticates once, so further handshakes are reauthentications.
type connectionCounts struct{ opened, handshakes, broken atomic.Int64 }

func (counts *connectionCounts) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		counts.opened.Add(1)
	}
}

func (counts *connectionCounts) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, request kgo.BrokerE2E) {
	if request.Err() != nil {
		fmt.Fprintln(os.Stderr, request.Err())
		counts.broken.Add(1)
	}
}

func (counts *connectionCounts) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.SASLHandshake.Int16() {
		counts.handshakes.Add(1)
	}
}

func steady() {
	var counts connectionCounts
	var got atomic.Int64
	var asked atomic.Bool
	endless := context.Background()
	both := client(kgo.WithHooks(&counts), kgo.DefaultProduceTopic(topic), kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { fmt.Println("assigned") }))
	go func() {
		bufio.NewScanner(os.Stdin).Scan()
		asked.Store(true)
	}()
	go func() {
		for {
			fetches := both.PollFetches(endless)
			check(fetches.Err() == nil, "%v", fetches.Err())
			fetches.EachRecord(func(record *kgo.Record) {
				fmt.Println("got", string(record.Value))
				got.Add(1)
			})
		}
	}()
	sent := 0
	for ; !asked.Load(); sent++ {
		number := strconv.Itoa(sent)
		both.Produce(endless, kgo.KeyStringRecord(number, number), func(_ *kgo.Record, err error) {
			check(err == nil, "a record was not taken: %v", err)
			fmt.Println("acked", number)
		})
		time.Sleep(50 * time.Millisecond)
	}
	check(both.Flush(endless) == nil, "the last records were not taken")
	eventually(func() bool { return got.Load() >= int64(sent) }, "the last records did not come")
	fmt.Println("reauthenticated", counts.handshakes.Load()-counts.opened.Load())
	fmt.Println("broke", counts.broken.Load())
}
