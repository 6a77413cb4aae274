// The feature `queues`, and a worker that writes down what it gets and accepts: see tests/interop/queues.py.
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A worker is a share consumer that remembers how its acknowledgements were answered.
type worker struct {
	*kgo.Client
	lock    sync.Mutex
	answers kgo.ShareAckResults
}

func newWorker(options ...kgo.Opt) *worker {
	w := &worker{}
	w.Client = client(append(options, kgo.ShareGroup(topic), kgo.ConsumeTopics(topic),
		kgo.ShareAckCallback(func(_ *kgo.Client, answers kgo.ShareAckResults) {
			w.lock.Lock()
			defer w.lock.Unlock()
			w.answers = append(w.answers, answers...)
		}))...)
	return w
}

// flush sends the acknowledgements, and returns all answers since its last call.
func (w *worker) flush(ctx context.Context) kgo.ShareAckResults {
	err := w.FlushAcks(ctx)
	check(err == nil, "the acknowledgements were not sent: %v", err)
	w.lock.Lock()
	defer w.lock.Unlock()
	answers := w.answers
	w.answers = nil
	return answers
}

func (w *worker) commit() {
	answers := w.flush(patient)
	check(len(answers) > 0 && answers.Ok(), "the acknowledgements were answered with %v", answers)
}

// settle gives each record its outcome, and checks the deliveries, as OFFSET#DELIVERY_COUNT in ascending order.
func (w *worker) settle(wanted ...string) {
	var got []string
	for len(got) < len(wanted) {
		record := take(w.Client, 1)[0]
		got = append(got, fmt.Sprintf("%d#%d", record.Offset, record.DeliveryCount()))
		record.Ack(outcome(record))
		w.commit()
	}
	slices.Sort(got)
	check(slices.Equal(got, wanted), "expected the deliveries %v, found %v", wanted, got)
}

func outcome(record *kgo.Record) kgo.AckStatus {
	switch job := string(record.Value); {
	case job == "reject":
		return kgo.AckReject
	case job == "fail", job == "retry" && record.DeliveryCount() == 1:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

func configureQueue(settings map[string]string) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: topic}
	for name, value := range settings {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	code := must(request.RequestWith(patient, client())).Resources[0].ErrorCode
	check(code == 0, "the queue's settings were refused with the code %d", code)
}

func queues() {
	check(makeTopic(1) == nil, "the topic was not made")
	configureQueue(map[string]string{"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "3",
		"share.heartbeat.interval.ms": "500", "share.record.lock.duration.ms": "4000"})
	produce([]*kgo.Record{kgo.StringRecord("accept"), kgo.StringRecord("reject"), kgo.StringRecord("retry"), kgo.StringRecord("fail")})
	oneByOne := []kgo.Opt{kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict()}
	first := newWorker(oneByOne...)
	first.settle("0#1", "1#1", "2#1", "2#2", "3#1", "3#2", "3#3")

	// A renewed record outlasts its lock, and another worker takes the next of the same batch meanwhile.
	produce(plain(4, 6))
	held := take(first.Client, 1)[0]
	second := newWorker(oneByOne...)
	var working sync.WaitGroup
	working.Go(func() {
		second.settle("5#1")
	})
	for end := time.Now().Add(6 * time.Second); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		held.Ack(kgo.AckRenew)
		first.commit()
	}
	held.Ack(kgo.AckAccept)
	first.commit()
	working.Wait()
	first.Close()
	second.Close()

	// Each poll accepts the records of the one before.
	sent := produce(plain(6, 3006))
	bulk := newWorker()
	checkSame(take(bulk.Client, len(sent)), sent)
	bulk.MarkAcks(kgo.AckAccept)
	bulk.commit()
	bulk.Close()
	produce(plain(3006, 3007))
	newWorker().settle("3006#1")
}

func queueWorker() {
	journal := must(os.OpenFile(os.Getenv("JOURNAL"), os.O_WRONLY|os.O_APPEND, 0))
	note := func(event string, record *kgo.Record) {
		must(fmt.Fprintln(journal, os.Getenv("NAME"), event, record.Partition, record.Offset))
	}
	work := time.Duration(must(strconv.Atoi(os.Getenv("WORK_MS")))) * time.Millisecond
	w := newWorker(kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, nil)))
	defer w.Close()
	asked, stop := context.WithCancel(context.Background())
	go func() {
		os.Stdin.Read(make([]byte, 1))
		stop()
	}()
	for asked.Err() == nil {
		fetches := w.PollFetches(asked)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Fprintln(os.Stderr, "reading:", err) })
		fetches.EachRecord(func(record *kgo.Record) { note("got", record) })
		time.Sleep(work)
		var accepting []*kgo.Record
		fetches.EachRecord(func(record *kgo.Record) {
			if outcome(record) == kgo.AckAccept {
				note("accepting", record)
				accepting = append(accepting, record)
			}
			record.Ack(outcome(record))
		})
		// An answer names no offsets, so a partition's records count only if all of its answers are good.
		good, bad := map[int32]bool{}, map[int32]bool{}
		for _, answer := range w.flush(context.Background()) {
			if answer.Err == nil {
				good[answer.Partition] = true
			} else {
				bad[answer.Partition] = true
				fmt.Fprintln(os.Stderr, "not acknowledged:", answer.Err)
			}
		}
		for _, record := range accepting {
			if good[record.Partition] && !bad[record.Partition] {
				note("accepted", record)
			}
		}
	}
}
