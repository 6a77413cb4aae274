// An idempotent producer: it sends payments as JSON, each once, though nodes may die meanwhile.
//
//	producer NODE[,NODE...] COUNT
//
// Each batch has a sequence number, so a retry after a lost answer is not written again. The payments of an account go
// to the partition of its hash, as with Jangada's other clients, and so stay in order.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"

	"google.golang.org/grpc"

	"payments/cluster"
	pb "payments/jangada/v1"
)

type producer struct {
	cluster   *cluster.Cluster
	identity  *pb.InitProducerResponse
	sequences map[int32]int32 // of each partition's next record
}

func newProducer(ctx context.Context, c *cluster.Cluster) (*producer, error) {
	p := &producer{cluster: c, sequences: map[int32]int32{}}
	err := c.Call(ctx, func(ctx context.Context, node *grpc.ClientConn) (err error) {
		p.identity, err = pb.NewLogClient(node).InitProducer(ctx, &pb.InitProducerRequest{})
		return err
	})
	return p, err
}

// send writes one batch. After an error its number may be used up: go on with a new producer.
func (p *producer) send(ctx context.Context, partition int32, records ...*pb.Record) error {
	request := &pb.ProduceRequest{
		Topic:         cluster.Topic,
		Partition:     &partition,
		Records:       records,
		ProducerId:    &p.identity.ProducerId,
		ProducerEpoch: &p.identity.ProducerEpoch,
		BaseSequence:  new(p.sequences[partition]),
	}
	p.sequences[partition] = (p.sequences[partition] + int32(len(records))) & 0x7fffffff
	return p.cluster.Call(ctx, func(ctx context.Context, node *grpc.ClientConn) error {
		_, err := pb.NewLogClient(node).Produce(ctx, request)
		return err
	})
}

func run(addresses string, count int) error {
	ctx := context.Background()
	c, err := cluster.Connect(addresses)
	if err != nil {
		return err
	}
	p, err := newProducer(ctx, c)
	if err != nil {
		return err
	}
	partitions, err := c.PartitionCount(ctx)
	if err != nil {
		return err
	}
	for id := range count {
		account := fmt.Sprintf("account-%d", id%10)
		payment := fmt.Sprintf(`{"id": %d, "account": %q, "cents": %d}`, id, account, 100+id%900)
		partition := partitionOf([]byte(account), partitions)
		if err := p.send(ctx, partition, &pb.Record{Key: []byte(account), Value: []byte(payment)}); err != nil {
			return err
		}
	}
	fmt.Println(count, "payments acknowledged")
	return nil
}

func main() {
	count, err := strconv.Atoi(os.Args[len(os.Args)-1])
	if len(os.Args) != 3 || err != nil {
		log.Fatal("usage: producer NODE[,NODE...] COUNT")
	}
	if err := run(os.Args[1], count); err != nil {
		log.Fatal(err)
	}
}
