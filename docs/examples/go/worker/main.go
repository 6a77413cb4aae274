// A worker of the queue "receipts", which prints payments: worker NODE. Start as many as you like. It ends when its
// stream breaks, and the others get the payment that it held.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	pb "payments/jangada/v1"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: worker NODE")
	}
	node := must(grpc.Dial(os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()))
	stream := must(pb.NewQueueClient(node).Receive(context.Background()))
	// When a Send fails, the next Recv says why.
	_ = stream.Send(&pb.ReceiveRequest{Subscribe: &pb.ReceiveRequest_Subscribe{Queue: "receipts", Topics: []string{"payments"}}})
	for {
		for _, job := range must(stream.Recv()).Deliveries {
			done := &pb.Settlement{Topic: job.Topic, Partition: job.Partition, Offset: job.Record.Offset,
				DeliveryId: job.DeliveryId, Outcome: pb.Settlement_ACCEPT}
			if !json.Valid(job.Record.Value) {
				done.Outcome = pb.Settlement_REJECT
			} else if _, err := fmt.Printf("%s\n", job.Record.Value); err != nil {
				done.Outcome = pb.Settlement_RETRY
			}
			_ = stream.Send(&pb.ReceiveRequest{Settlements: []*pb.Settlement{done}})
		}
	}
}
