// The watched clients of franz-go. libraries.py says how they are run.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const sendInterval = 500 * time.Millisecond

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(os.Args[1], ",")...))...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func produce(name string) {
	client := connect(kgo.DefaultProduceTopic(os.Args[2]))
	for range time.Tick(sendInterval) {
		client.Produce(context.Background(), kgo.StringRecord("x"), func(_ *kgo.Record, err error) {
			if err != nil {
				log.Println(name, err)
			} else {
				fmt.Println(name)
			}
		})
	}
}

func beMember(name string) {
	client := connect(kgo.ConsumerGroup(name), kgo.ConsumeTopics(os.Args[3]))
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, _ int32, err error) { log.Println(name, err) })
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println(name, string(record.Value)) })
	}
}

func main() {
	roles := map[string]func(string){"producer": produce, "member": beMember}
	fmt.Println("begin")
	for _, client := range os.Args[4:] {
		role, name, _ := strings.Cut(client, ":")
		go roles[role](name)
	}
	select {}
}
