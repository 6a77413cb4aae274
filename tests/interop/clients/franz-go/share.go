// A member that writes down what it owns and reads: see tests/interop/consumer_protocol.py for how this is run.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func share() {
	journal := must(os.OpenFile(os.Getenv("JOURNAL"), os.O_WRONLY|os.O_APPEND, 0))
	note := func(words ...any) { must(fmt.Fprintln(journal, append([]any{os.Getenv("NAME")}, words...)...)) }
	noteEach := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			for _, partition := range partitions[topic] {
				note(event, partition)
			}
		}
	}
	commit := func(reader *kgo.Client) {
		if err := reader.CommitUncommittedOffsets(context.Background()); err != nil {
			fmt.Fprintln(os.Stderr, "not committed:", err)
		}
	}
	options := []kgo.Opt{kgo.ConsumerGroup(topic + "-group"), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil)),
		// A member with nothing to commit dials a dead coordinator until its metadata drops that node.
		kgo.MetadataMaxAge(5 * time.Second),
		kgo.OnPartitionsAssigned(noteEach("assigned")), kgo.OnPartitionsLost(noteEach("lost")),
		kgo.OnPartitionsRevoked(func(ctx context.Context, reader *kgo.Client, gone map[string][]int32) {
			commit(reader)
			noteEach("revoked")(ctx, reader, gone)
		})}
	if os.Getenv("PROTOCOL") == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	reader := client(options...)
	asked, stop := context.WithCancel(context.Background())
	go func() {
		os.Stdin.Read(make([]byte, 1))
		stop()
	}()
	for asked.Err() == nil {
		fetches := reader.PollFetches(asked)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Fprintln(os.Stderr, "reading:", err) })
		fetches.EachRecord(func(record *kgo.Record) { note("got", record.Partition, record.Offset) })
		commit(reader)
		reader.AllowRebalance()
		time.Sleep(20 * time.Millisecond) // fewer commits
	}
	reader.Close()
}
