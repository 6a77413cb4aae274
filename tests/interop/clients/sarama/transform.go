// A consume-transform-produce loop with sarama: see tests/interop/exactly_once.py for how this is run.
package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

func init() { features["transform"] = transform }

// transformer serves all partitions of a session with one producer, a transaction at a time.
type transformer struct {
	producer sarama.SyncProducer
	turn     sync.Mutex
}

func (*transformer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*transformer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim ends the session after an abort. The next session begins at the committed offsets.
func (one *transformer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for payment := range claim.Messages() {
		payments := []*sarama.ConsumerMessage{payment}
		for len(claim.Messages()) > 0 {
			payments = append(payments, <-claim.Messages())
		}
		if err := one.commitOrAbort(session, payments); err != nil {
			return err
		}
	}
	return nil
}

func (one *transformer) commitOrAbort(session sarama.ConsumerGroupSession, payments []*sarama.ConsumerMessage) error {
	one.turn.Lock()
	defer one.turn.Unlock()
	err := one.transact(session, payments)
	if err != nil {
		fmt.Fprintln(os.Stderr, "aborting:", err)
		failure := one.producer.AbortTxn()
		check(failure == nil, "no abort after %v: %v", err, failure)
	}
	return err
}

func (one *transformer) transact(session sarama.ConsumerGroupSession, payments []*sarama.ConsumerMessage) error {
	var results []*sarama.ProducerMessage
	for _, payment := range payments {
		results = append(results, &sarama.ProducerMessage{Topic: topic + "-out", Key: sarama.ByteEncoder(payment.Key),
			Value: sarama.ByteEncoder(bytes.ToUpper(payment.Value))})
	}
	if err := one.producer.BeginTxn(); err != nil {
		return err
	}
	if err := one.producer.SendMessages(results); err != nil {
		return err
	}
	member := sarama.NewConsumerGroupMetadataFromSession(session, topic+"-group", nil)
	if err := one.producer.AddMessageToTxnWithGroupMetadata(payments[len(payments)-1], member, nil); err != nil {
		return err
	}
	return one.producer.CommitTxn()
}

func transform() {
	config := idempotentSettings()
	config.Producer.Transaction.ID = topic + "-id"
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.AutoCommit.Enable = false
	config.Consumer.Group.Session.Timeout = 6 * time.Second
	config.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	one := &transformer{producer: must(sarama.NewSyncProducer(brokers, config))}
	group := must(sarama.NewConsumerGroup(brokers, topic+"-group", config))
	for {
		if err := group.Consume(context.Background(), []string{topic}, one); err != nil {
			fmt.Fprintln(os.Stderr, "joining again:", err)
		}
	}
}
