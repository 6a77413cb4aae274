// Repeats calls over the nodes of a cluster. Any node serves any call, so one that lives is enough.
import { setTimeout as sleep } from "node:timers/promises";

import { CallOptions, Metadata, ServiceError, credentials, status } from "@grpc/grpc-js";

import { AdminClient, CreateTopicRequest, DescribeTopicsRequest, DescribeTopicsResponse, Topic } from "./generated/jangada/v1/admin";
import { ErrorDetail, RpcStatus } from "./generated/jangada/v1/common";
import { LogClient } from "./generated/jangada/v1/log";

export const TOPIC = "payments";
const PARTITIONS = 3;
const ATTEMPT_MS = 10_000; // a node that hangs is passed over after this long
const CALL_MS = 60_000;
const PAUSE_MS = 100;
const CHANNEL = {
  "grpc.keepalive_time_ms": 10_000, // without keepalive a stream to a node that hangs waits for ever
  "grpc.keepalive_timeout_ms": 5_000,
  "grpc.max_receive_message_length": -1, // a record may be larger than the default of 4 MiB
  "grpc.enable_http_proxy": 0,
};

export interface Node {
  log: LogClient;
  admin: AdminClient;
}
/** The last arguments of every generated method for a unary call. */
type UnaryArguments<Response> = [Metadata, CallOptions, (error: ServiceError | null, response: Response) => void];
type UnaryCall<Response> = (node: Node, ...rest: UnaryArguments<Response>) => void;

/** Whether the same call may succeed later. An error without a detail is gRPC's own. */
function isRetriable(error: ServiceError): boolean {
  const [trailer] = error.metadata?.get("grpc-status-details-bin") ?? [];
  if (Buffer.isBuffer(trailer)) return ErrorDetail.decode(RpcStatus.decode(trailer).details[0].value).retriable;
  if (error.code === status.RESOURCE_EXHAUSTED) return !error.details.includes("larger than max"); // else its buffers were full
  return [status.UNAVAILABLE, status.DEADLINE_EXCEEDED, status.CANCELLED].includes(error.code);
}

/** One attempt of a unary call, with a deadline. */
function attemptAt<Response>(node: Node, start: UnaryCall<Response>): Promise<Response> {
  return new Promise((resolve, reject) => {
    const options = { deadline: Date.now() + ATTEMPT_MS };
    start(node, new Metadata(), options, (error, response) => (error ? reject(error) : resolve(response)));
  });
}

/** Asks one node for the topic's id and its partitions. */
export async function describeTopic(node: Node): Promise<Topic> {
  const question = DescribeTopicsRequest.create({ names: [TOPIC] });
  const answer = await attemptAt<DescribeTopicsResponse>(node, (_, ...rest) => node.admin.describeTopics(question, ...rest));
  return answer.topics[0];
}

export class Cluster {
  private readonly nodes: Node[];
  private current = 0;

  /** `addresses`: "host:port,host:port". */
  constructor(addresses: string) {
    this.nodes = addresses.split(",").map((address) => ({
      log: new LogClient(address, credentials.createInsecure(), CHANNEL),
      admin: new AdminClient(address, credentials.createInsecure(), CHANNEL),
    }));
  }

  /** Repeats the attempt at one node after the other, until it succeeds, is refused for good, or the time is over. */
  async retry<Result>(attempt: (node: Node) => Promise<Result>, giveUpAt = Infinity): Promise<Result> {
    for (;;) {
      try {
        return await attempt(this.nodes[this.current]);
      } catch (error) {
        if (!isRetriable(error as ServiceError) || Date.now() > giveUpAt) throw error;
        this.current = (this.current + 1) % this.nodes.length;
        await sleep(PAUSE_MS);
      }
    }
  }

  /** The same with deadlines, for a unary call that is safe to repeat. */
  call<Response>(start: UnaryCall<Response>): Promise<Response> {
    return this.retry((node) => attemptAt(node, start), Date.now() + CALL_MS);
  }

  /** Creates the topic unless it exists, and describes it. */
  async openTopic(): Promise<Topic> {
    const creation = CreateTopicRequest.create({ name: TOPIC, partitions: PARTITIONS });
    await this.call((node, ...rest) => node.admin.createTopic(creation, ...rest)).catch((error: ServiceError) => {
      if (error.code !== status.ALREADY_EXISTS) throw error;
    });
    return this.retry(describeTopic, Date.now() + CALL_MS);
  }
}

/** Runs a program that takes NODE[,NODE...] COUNT. */
export function run(program: (cluster: Cluster, count: number) => Promise<void>): void {
  const [addresses, count] = process.argv.slice(2);
  if (!/^\d+$/.test(count ?? "")) {
    console.error(`usage: node ${process.argv[1]} NODE[,NODE...] COUNT`);
    process.exit(2);
  }
  program(new Cluster(addresses), Number(count)).catch((error: Error) => {
    console.error(error.message);
    process.exitCode = 1;
  });
}
