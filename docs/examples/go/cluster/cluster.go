// Package cluster repeats calls over the nodes of a cluster. Any node serves any call, so one that lives is enough.
package cluster

import (
	"context"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	pb "payments/jangada/v1"
)

const (
	Topic      = "payments"
	Partitions = 3

	attemptTime = 10 * time.Second // a node that hangs is passed over after this long
	callTime    = time.Minute
	pause       = 100 * time.Millisecond
)

// Cluster is safe to share between goroutines.
type Cluster struct {
	nodes   []*grpc.ClientConn
	current atomic.Int32
}

// Connect takes "host:port,host:port", and creates the topic unless it exists.
func Connect(addresses string) (*Cluster, error) {
	c := &Cluster{}
	for address := range strings.SplitSeq(addresses, ",") {
		node, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
			// Without keepalive a stream to a node that hangs waits for ever.
			grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, node)
	}
	err := c.Call(context.Background(), func(ctx context.Context, node *grpc.ClientConn) error {
		_, err := pb.NewAdminClient(node).CreateTopic(ctx, &pb.CreateTopicRequest{Name: Topic, Partitions: Partitions})
		return err
	})
	if status.Code(err) == codes.AlreadyExists {
		err = nil
	}
	return c, err
}

// PartitionCount asks for the topic's number of partitions: it may have been created with more, or have grown.
func (c *Cluster) PartitionCount(ctx context.Context) (count int32, err error) {
	err = c.Call(ctx, func(ctx context.Context, node *grpc.ClientConn) error {
		answer, err := pb.NewAdminClient(node).DescribeTopics(ctx, &pb.DescribeTopicsRequest{Names: []string{Topic}})
		if err == nil {
			count = int32(len(answer.Topics[0].Partitions))
		}
		return err
	})
	return count, err
}

// Retriable tells whether the same call may succeed later. An error without a detail is gRPC's own.
func Retriable(err error) bool {
	for _, detail := range status.Convert(err).Details() {
		if detail, ok := detail.(*pb.ErrorDetail); ok {
			return detail.Retriable
		}
	}
	code := status.Code(err)
	if code == codes.ResourceExhausted { // the message is too large, or the node's buffers were full
		return !strings.Contains(err.Error(), "larger than max")
	}
	return code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.Canceled
}

// Retry repeats attempt at one node after the other, until it succeeds, is refused for good, or ctx is done.
func (c *Cluster) Retry(ctx context.Context, attempt func(*grpc.ClientConn) error) error {
	for {
		index := c.current.Load()
		err := attempt(c.nodes[index])
		if err == nil || !Retriable(err) || ctx.Err() != nil {
			return err
		}
		c.current.CompareAndSwap(index, (index+1)%int32(len(c.nodes)))
		time.Sleep(pause)
	}
}

// Call is Retry with deadlines, for a unary call that is safe to repeat.
func (c *Cluster) Call(ctx context.Context, attempt func(context.Context, *grpc.ClientConn) error) error {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	return c.Retry(ctx, func(node *grpc.ClientConn) error {
		ctx, cancel := context.WithTimeout(ctx, attemptTime)
		defer cancel()
		return attempt(ctx, node)
	})
}
