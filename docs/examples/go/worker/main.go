// A worker of the queue "receipts", which prints payments.
//
//	worker NODE[,NODE...]
//
// Start as many as you like. If its node dies or hangs, it goes on at the next, and the payment that it held is
// delivered again.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"

	"google.golang.org/grpc"

	"payments/cluster"
	pb "payments/jangada/v1"
)

// work prints one payment, and says what is to become of it.
func work(payment []byte) pb.Settlement_Outcome {
	if !json.Valid(payment) {
		return pb.Settlement_REJECT
	}
	if _, err := fmt.Printf("%s\n", payment); err != nil {
		return pb.Settlement_RETRY
	}
	return pb.Settlement_ACCEPT
}

// receive runs one stream, until it breaks.
func receive(node *grpc.ClientConn) error {
	stream, err := pb.NewQueueClient(node).Receive(context.Background())
	if err != nil {
		return err
	}
	// When a Send fails, the next Recv says why.
	_ = stream.Send(&pb.ReceiveRequest{Subscribe: &pb.ReceiveRequest_Subscribe{Queue: "receipts", Topics: []string{cluster.Topic}}})
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, settled := range response.Settled {
			if settled.Error != nil {
				log.Print("a payment may be delivered again: ", settled.Error.Message)
			}
		}
		for _, job := range response.Deliveries {
			done := &pb.Settlement{Topic: job.Topic, Partition: job.Partition, Offset: job.Record.Offset,
				DeliveryId: job.DeliveryId, Outcome: work(job.Record.Value)}
			_ = stream.Send(&pb.ReceiveRequest{Settlements: []*pb.Settlement{done}})
		}
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: worker NODE[,NODE...]")
	}
	c, err := cluster.Connect(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(c.Retry(context.Background(), receive))
}
