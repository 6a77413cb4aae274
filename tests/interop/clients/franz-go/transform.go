// A consume-transform-produce loop with franz-go: see tests/interop/exactly_once.py for how this is run.
package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func transform() {
	forever := context.Background()
	session := must(kgo.NewGroupTransactSession(kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP"), ",")...),
		kgo.TransactionalID(topic+"-id"), kgo.DefaultProduceTopic(topic+"-out"),
		kgo.ConsumerGroup(topic+"-group"), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond)))
	// This aborts what a predecessor left open, whose offsets the group would otherwise wait for.
	// franz-go leaves it to its caller to ask again if the coordinator has just died.
	eventually(func() bool {
		_, _, err := session.Client().ProducerID(forever)
		if err != nil {
			fmt.Fprintln(os.Stderr, "asking again:", err)
		}
		return err == nil
	}, "no producer id came")
	for {
		fetches := session.PollFetches(forever)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Fprintln(os.Stderr, "reading:", err) })
		if fetches.Empty() {
			continue
		}
		err := session.Begin()
		check(err == nil, "no transaction began: %v", err)
		var results []*kgo.Record
		fetches.EachRecord(func(payment *kgo.Record) {
			results = append(results, &kgo.Record{Key: payment.Key, Value: bytes.ToUpper(payment.Value)})
		})
		err = session.ProduceSync(forever, results...).FirstErr()
		// After an abort the session goes back to the committed offsets by itself.
		if committed := must(session.End(forever, err == nil)); !committed {
			fmt.Fprintln(os.Stderr, "aborted:", err)
		}
	}
}
