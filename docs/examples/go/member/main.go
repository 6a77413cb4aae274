// A member of the consumer group "audit": it prints the payments of its share of the partitions, until it is
// interrupted or has printed COUNT of them.
//
//	member NODE[,NODE...] [COUNT]
//
// Start several, and they divide the partitions. A payment is printed again only if its member ends without a commit.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"payments/cluster"
	pb "payments/jangada/v1"
)

const (
	heartbeatEvery = 500 * time.Millisecond
	patience       = 15 * time.Second // with a node that says nothing
)

type request = pb.GroupMemberRequest

// piece is what one fetch brought.
type piece struct {
	partition int32
	answer    *pb.FetchResponse
	err       error
}

// member belongs to one goroutine.
type member struct {
	cluster   *cluster.Cluster
	subscribe *pb.GroupMemberRequest_Subscribe // with its id and generation, a new stream takes a broken one's place
	topicID   string                           // of the topic that the positions belong to
	positions map[int32]int64                  // of the assigned partitions: the offset to read next
	pieces    chan piece                       // nil while it reads nothing
	stop      context.CancelFunc               // ends the fetches
	left      int                              // payments to print
}

// logStart asks where a partition begins now: retention and trims move that.
func logStart(ctx context.Context, c *cluster.Cluster, partition int32) (offset int64, err error) {
	request := &pb.ListOffsetsRequest{Queries: []*pb.ListOffsetsRequest_Query{{Topic: cluster.Topic, Partition: partition,
		Position: &pb.ListOffsetsRequest_Query_At{At: pb.OffsetAt_OFFSET_AT_EARLIEST}}},
		Isolation: pb.Isolation_ISOLATION_READ_COMMITTED}
	err = c.Call(ctx, func(ctx context.Context, node *grpc.ClientConn) error {
		response, err := pb.NewLogClient(node).ListOffsets(ctx, request)
		if err != nil {
			return err
		}
		answer := response.Answers[0]
		if answer.Error != nil && answer.Error.Retriable {
			return status.Error(codes.Unavailable, answer.Error.Message)
		} else if answer.Error != nil {
			return errors.New(answer.Error.Message)
		}
		offset = answer.Offset
		return nil
	})
	return offset, err
}

// fetch reads one partition until ctx is done. It goes on behind records that were deleted.
func fetch(ctx context.Context, c *cluster.Cluster, place *pb.GroupOffset, pieces chan<- piece) {
	// With the two ids a fetch fails, and skips nothing, if the topic is created again or the cluster is restored.
	partition, offset, topicID, clusterID := place.Partition, place.Offset, place.TopicId, ""
	for {
		next := piece{partition: partition}
		next.err = c.Call(ctx, func(ctx context.Context, node *grpc.ClientConn) (err error) {
			next.answer, err = pb.NewLogClient(node).Fetch(ctx, &pb.FetchRequest{
				Topic: cluster.Topic, Partition: partition, Offset: offset, MinBytes: 1, MaxWaitMs: 1000,
				Isolation: pb.Isolation_ISOLATION_READ_COMMITTED, MaxRecordBytes: math.MaxInt32,
				TopicId: topicID, ClusterId: clusterID})
			return err
		})
		if status.Code(next.err) == codes.OutOfRange {
			start, err := logStart(ctx, c, partition)
			if err != nil {
				next.err = err
			} else if start > offset { // else the offset lies beyond the end, which is a mistake
				log.Printf("offsets %d to %d of partition %d were deleted", offset, start-1, partition)
				next.answer, next.err = &pb.FetchResponse{NextOffset: start}, nil
			}
		}
		select {
		case pieces <- next:
		case <-ctx.Done():
			return
		}
		if next.err != nil {
			return
		}
		offset = next.answer.NextOffset
		if next.answer.TopicId != "" {
			topicID, clusterID = next.answer.TopicId, next.answer.ClusterId
		}
	}
}

func (m *member) assign(assignment *pb.GroupMemberResponse_Assignment) {
	if m.pieces != nil && assignment.Generation == m.subscribe.Generation {
		return // only the stream is new
	}
	m.release()
	m.subscribe.Generation = assignment.Generation
	ctx, stop := context.WithCancel(context.Background())
	m.pieces, m.stop = make(chan piece), stop
	for _, place := range assignment.Partitions {
		place.Offset = max(place.Offset, 0) // it is negative if nothing is committed
		m.topicID, m.positions[place.Partition] = place.TopicId, place.Offset
		go fetch(ctx, m.cluster, place, m.pieces)
	}
	log.Printf("reading %d partitions", len(m.positions))
}

func (m *member) release() {
	m.stop()
	m.positions, m.pieces = map[int32]int64{}, nil
}

// print is the member's work.
func (m *member) print(next piece) {
	for _, record := range next.answer.Records {
		if m.left == 0 {
			m.positions[next.partition] = record.Offset
			return
		}
		fmt.Println(next.partition, record.Offset, string(record.Key), string(record.Value))
		m.left--
	}
	m.positions[next.partition] = next.answer.NextOffset
}

func (m *member) commit(stream pb.ConsumerGroup_JoinClient) {
	commit := &pb.GroupMemberRequest_Commit{}
	for partition, offset := range m.positions {
		commit.Offsets = append(commit.Offsets,
			&pb.GroupOffset{Topic: cluster.Topic, TopicId: m.topicID, Partition: partition, Offset: offset})
	}
	if len(commit.Offsets) > 0 {
		send(stream, &request{Message: &pb.GroupMemberRequest_Commit_{Commit: commit}})
	}
}

// send drops its error: why a stream has broken is told by Recv.
func send(stream pb.ConsumerGroup_JoinClient, message *request) { _ = stream.Send(message) }

// hear answers one response of the group.
func (m *member) hear(stream pb.ConsumerGroup_JoinClient, response *pb.GroupMemberResponse) {
	switch {
	case response.GetJoined() != nil:
		m.subscribe.MemberId = response.GetJoined().MemberId
	case response.GetAssignment() != nil:
		m.assign(response.GetAssignment())
	case response.GetRevoke() != nil:
		if !response.GetRevoke().Lost {
			m.commit(stream)
		}
		m.release()
		send(stream, &request{Message: &pb.GroupMemberRequest_Released_{Released: &pb.GroupMemberRequest_Released{}}})
	case response.GetCommitAck().GetError() != nil:
		log.Print("a commit failed: ", response.GetCommitAck().Error.Message)
	case len(response.GetCommitAck().GetFailed()) > 0:
		log.Print("some offsets were not committed: ", response.GetCommitAck().Failed)
	}
}

// receive passes on the responses, and then why the stream has ended.
func receive(stream pb.ConsumerGroup_JoinClient, responses chan<- *pb.GroupMemberResponse, ended chan<- error) {
	for {
		response, err := stream.Recv()
		if err != nil {
			ended <- err
			return
		}
		select {
		case responses <- response:
		case <-stream.Context().Done(): // the next Recv says why
		}
	}
}

// join runs one stream, until it breaks or the member has left.
func (m *member) join(interrupted context.Context, node *grpc.ClientConn) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stream, err := pb.NewConsumerGroupClient(node).Join(ctx)
	if err != nil {
		return err
	}
	send(stream, &request{Message: &pb.GroupMemberRequest_Subscribe_{Subscribe: m.subscribe}})
	responses, ended := make(chan *pb.GroupMemberResponse), make(chan error, 1)
	go receive(stream, responses, ended)
	beats := time.NewTicker(heartbeatEvery)
	defer beats.Stop()
	// Commits wait until the node has said, on this stream, which partitions the member has.
	heard, settled, leaving := time.Now(), false, false
	for {
		select {
		case response := <-responses:
			heard, settled = time.Now(), settled || response.GetAssignment() != nil || response.GetRevoke() != nil
			m.hear(stream, response)
		case next := <-m.pieces:
			if next.err != nil {
				log.Fatal(next.err)
			}
			m.print(next)
		case <-beats.C:
			if time.Since(heard) > patience {
				return status.Error(codes.Unavailable, "the node hangs")
			}
			if interrupted.Err() != nil {
				m.left = 0
			}
			if settled && !leaving {
				m.commit(stream)
			}
			if leaving = m.left == 0 && (settled || m.pieces == nil); leaving {
				send(stream, &request{Message: &pb.GroupMemberRequest_Leave_{Leave: &pb.GroupMemberRequest_Leave{}}})
			} else {
				send(stream, &request{Message: &pb.GroupMemberRequest_Heartbeat_{Heartbeat: &pb.GroupMemberRequest_Heartbeat{}}})
			}
		case err := <-ended:
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
	}
}

func main() {
	count, err := math.MaxInt, error(nil)
	if len(os.Args) == 3 {
		count, err = strconv.Atoi(os.Args[2])
	}
	if len(os.Args) < 2 || len(os.Args) > 3 || err != nil {
		log.Fatal("usage: member NODE[,NODE...] [COUNT]")
	}
	c, err := cluster.Connect(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	m := &member{cluster: c, stop: func() {}, left: count,
		subscribe: &pb.GroupMemberRequest_Subscribe{Group: "audit", Topics: []string{cluster.Topic}}}
	if err := c.Retry(interrupted, func(node *grpc.ClientConn) error { return m.join(interrupted, node) }); err != nil {
		log.Fatal(err)
	}
}
