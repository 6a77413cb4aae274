"""Who may do what through the gRPC API and the console of real nodes. Every RPC in the .proto files is called."""

import contextlib
import dataclasses
import json
import subprocess
import unittest
from typing import Any

from tests.fixture.closed_cluster import ADMIN, ClosedCluster, Identity
from tests.fixture.local_cluster import wait_until
from tests.server.console.console_client import Client as Console
from tests.server.grpc.raw_client import METHODS, RawClient, Stream

SMALL = ["groups.partitions=1", "transactions.partitions=1", "shards=1", "groups.initial_rebalance_delay_ms=0",
         "trash.min_free_bytes=0"]  # the trash must not depend on how full the disk is
RECORDS = [{"value": "aGk="}]
DENIED = "PERMISSION_DENIED"
# The rights that each RPC needs, all of them, and a request that changes nothing. Topics t and u do not exist.
T, NAME, G = {"topic": "t"}, {"name": "t"}, {"group": "g"}
X = {"transactional_id": "x"}
Q = {"queue": "q"}
NEEDS: dict[str, tuple[str, dict[str, Any]]] = {
    "Auth/WhoAmI": ("", {}),
    "Log/InitProducer": ("write:t", {}),
    "Log/Produce": ("write:t", T),
    "Log/AppendAt": ("write:t", {"produce": T}),
    "Log/Consume": ("read:t read:u", {"partitions": [T, {"topic": "u"}]}),
    "Log/Fetch": ("read:t", T),
    "Log/ListOffsets": ("describe:t", {"queries": [T]}),
    "Admin/CreateTopic": ("create:t", {**NAME, "validate_only": True}),
    "Admin/DeleteTopic": ("delete:t", NAME),
    "Admin/ListTopics": ("", {}),
    "Admin/DescribeTopics": ("describe:t describe:u", {"names": ["t", "u"]}),
    "Admin/AlterTopicConfigs": ("alter_configs:t", T),
    "Admin/CreatePartitions": ("alter:t", T),
    "Admin/DescribeCluster": ("", {}),
    "Admin/DescribePartitions": ("describe:t describe:u", {"partitions": [T], "topics": ["u"]}),
    "Admin/TransferLeadership": ("alter describe:t", T),
    "Admin/MovePartition": ("alter describe:t", T),
    "Admin/DeleteRecords": ("delete:t", T),
    "Admin/CompactTopic": ("alter_configs:t", T),
    "Admin/AddNode": ("alter", {}),
    "Admin/RemoveNode": ("alter describe:*", {}),
    "Admin/FinalizeUpgrade": ("alter", {}),
    "Admin/GetLogLevel": ("describe_configs", {}),
    "Admin/SetLogLevel": ("alter_configs", {}),
    "Admin/DescribeConfig": ("describe_configs", {}),
    "ConsumerGroup/Join": ("read:@g describe:t", {"subscribe": {**G, "topics": ["t"], "session_timeout_ms": -1}}),
    "ConsumerGroup/FindCoordinator": ("describe:@g", G),
    "ConsumerGroup/ListGroups": ("", {}),
    "ConsumerGroup/DescribeGroup": ("describe:@g", G),
    "ConsumerGroup/DeleteGroup": ("delete:@g", G),
    "ConsumerGroup/CommitOffsets": ("read:@g read:t", {**G, "offsets": [T]}),
    "ConsumerGroup/FetchOffsets": ("describe:@g describe:t", {**G, "partitions": [T]}),
    "Queue/Receive": ("read:@q read:t", {"subscribe": {**Q, "topics": ["t"], "max_in_flight": -1}}),
    "Queue/Acquire": ("read:@q read:t", {**Q, **T}),
    "Queue/Acknowledge": ("read:@q read:t", {**Q, **T}),
    "Queue/CreateQueue": ("read:@q read:t", {**Q, "topics": ["t"]}),
    "Queue/AlterQueue": ("alter_configs:@q write:t", {**Q, "dead_letter_topic": "t"}),
    "Queue/ListQueues": ("", {}),
    "Queue/DescribeQueue": ("describe:@q", Q),
    "Queue/ResetQueue": ("read:@q read:t", {**Q, "places": T}),
    "Queue/RedriveQueue": ("read:@q read:t", {**Q, "places": T}),
    "Queue/ListDeadRecords": ("read:@q read:t", {**Q, **T}),
    "Queue/ResolveDeadRecords": ("read:@q read:t", {**Q, "places": T}),
    "Queue/DeleteQueue": ("delete:@q", Q),
    "Mirror/Follow": ("create:t alter:t alter_configs:t write:t", {**T, "validate_only": True}),
    "Mirror/Import": ("alter:t write:t", {"partitions": [T]}),
    "Mirror/ReportProcess": ("alter:t", {}),
    "Mirror/DescribeMirrors": ("", {}),
    "Mirror/Promote": ("alter:t", T),
    "Mirror/Demote": ("alter:t", T),
    "Transactions/Init": ("write:#x", {**X, "transaction_timeout_ms": -1}),
    "Transactions/CommitOffsets": ("write:#x read:@g read:t", {**X, **G, "offsets": [T]}),
    "Transactions/End": ("write:#x", X),
    "Transactions/List": ("", {}),
    "Transactions/Describe": ("describe:#x", X),
    "Transactions/Abort": ("alter", X),
    "ClusterConfig/ListClusterConfig": ("describe_configs", {}),
    "ClusterConfig/AlterClusterConfig": ("alter_configs", {}),
    "Quotas/ListQuotas": ("describe_configs", {}),
    "Quotas/AlterQuotas": ("alter_configs", {}),
    "Trash/ListTrash": ("", {}),
    "Trash/UndeleteTopic": ("delete:t create:t read:t create:u", {**NAME, "new_name": "u"}),
    "Trash/PurgeTopic": ("delete:t", NAME),
    "Trash/EraseTopic": ("delete:t", NAME),
    "ClusterStatus/GetStatus": ("describe", {}),
    "ClusterStatus/GetNodeReport": ("describe", {}),
    "Maintenance/SetDrained": ("alter describe:*", {}),
    "Maintenance/CheckStop": ("describe describe:*", {}),
    "Maintenance/DescribeReplicas": ("describe", {}),
    "Maintenance/LimitCopyRate": ("alter describe:t", T),
    "Maintenance/Scrub": ("alter", {}),
    "Maintenance/RemoveUnused": ("alter", {"principal": "User:gone"}),
    "Maintenance/Erase": ("alter describe:*", {}),
    "Recovery/AbortTransactions": ("cluster_action describe:*", {}),
    "Recovery/CheckReplica": ("cluster_action describe:*", {}),
    "Recovery/GiveUpLost": ("cluster_action describe:*", {}),
    "Recovery/Survey": ("cluster_action describe:*", {}),
    "Recovery/ContinueAlone": ("cluster_action describe:*", {"begin_at": -1}),
    "Recovery/PlaceReplicas": ("cluster_action describe:*", {}),
    "Backup/DescribeBackup": ("describe", {}),
    "Backup/PlanRestore": ("cluster_action describe:*", {}),
    "Backup/ApplyRestore": ("cluster_action alter describe:*", {}),
    "Backup/TakeOverBackup": ("cluster_action describe:*", {}),
    "Backup/EraseBackup": ("cluster_action describe:*", {}),
    "Backup/VerifyBackup": ("cluster_action describe:*", {}),
    "Security/ListUsers": ("describe", {}),
    "Security/CreateUser": ("alter", {}),
    "Security/SetPassword": ("alter", {}),
    "Security/DeleteUser": ("alter", {}),
    "Security/ListAcls": ("describe", {}),
    "Security/CreateAcls": ("alter", {}),
    "Security/DeleteAcls": ("alter", {}),
    "Preview/AlterTopicConfigs": ("alter_configs:t", {"change": T}),
    "Preview/CreatePartitions": ("alter:t", {"change": T}),
    "Preview/MovePartition": ("alter describe:t", {"change": T}),
    "Preview/DeleteUser": ("alter", {}),
    "Preview/CreateAcls": ("alter", {}),
    "Preview/DeleteAcls": ("alter", {}),
    "Preview/AlterQuotas": ("alter_configs", {}),
    "Preview/AlterClusterConfig": ("alter_configs", {}),
}


def acl(who: Identity, right: str, permission: str, host: str) -> dict[str, str]:
    """`right` is OPERATION on the cluster, OPERATION:TOPIC, OPERATION:@GROUP or OPERATION:#TRANSACTIONAL_ID."""
    operation, _, name = right.partition(":")
    return {"resource_type": {"@": "GROUP", "#": "TRANSACTIONAL_ID", "": "CLUSTER"}.get(name[:1], "TOPIC"),
            "resource_name": name.lstrip("@#") or "kafka-cluster", "pattern_type": "LITERAL", "host": host,
            "principal": who.principal, "operation": operation.upper(), "permission": permission}


def refusals(metrics: str, rpc: str) -> int:
    service, method = rpc.split("/")
    series = f'jangada_grpc_requests_total{{service="{service}",method="{method}",code="UNAUTHENTICATED"}} '
    return sum(int(line.removeprefix(series)) for line in metrics.splitlines() if line.startswith(series))


class AccessCase(unittest.TestCase):
    cluster: ClosedCluster
    admin: RawClient

    @classmethod
    def connect(cls, who: Identity, node: int = 1) -> RawClient:
        return cls.enterClassContext(contextlib.closing(RawClient(cls.cluster.address(node), who)))

    def grant(self, who: Identity, rights: str, denied: str = "", host: str = "*") -> None:
        """In place of the rights that it had."""
        self.admin.call("Security/DeleteAcls", filters=[{"principal": who.principal}])
        acls = [acl(who, right, "ALLOW", host) for right in rights.split()]
        acls += [acl(who, right, "DENY", host) for right in denied.split()]
        if acls:
            self.admin.call("Security/CreateAcls", acls=acls)

    def user(self, name: str, rights: str) -> tuple[Identity, RawClient]:
        who = self.cluster.user(name)
        self.grant(who, rights)
        return who, self.connect(who)

    def audited(self, file: str, *values: str) -> None:
        def found() -> bool:
            path = self.cluster.members[1].data / file
            lines = path.read_text().split("\n")[:-1] if path.exists() else []
            return any(set(values) <= set(json.loads(line).values()) for line in lines)
        wait_until(found, 90, f"{values} in {file}")


class OneNodeTest(AccessCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=1, settings=SMALL))
        cls.admin = cls.connect(cls.cluster.admin)
        for name in ("a-secret", "open", "z-secret", "old-secret", "old"):
            cls.admin.call("Admin/CreateTopic", name=name, configs={"retention.ms": "-1"})
        for name in ("old-secret", "old"):
            cls.admin.call("Admin/DeleteTopic", name=name)
        for group in ("ours", "hidden"):
            cls.admin.call("ConsumerGroup/CommitOffsets", group=group,
                           offsets=[{"topic": "open"}, {"topic": "a-secret"}])

    def test_every_rpc_refuses_a_caller_without_a_name(self) -> None:
        nobody = self.connect(Identity(ca_file=self.cluster.ca_file))
        for metadata in ({}, {"authorization": "Bearer 1.2.3"}, {"jangada-forwarded": "1"}):
            nobody.metadata = metadata
            for method in METHODS.keys() - {"Auth/Login", "Auth/DescribeLogin"}:
                self.assertEqual(nobody.status(method), "UNAUTHENTICATED", (method, metadata))

    def test_every_rpc_is_counted_under_its_service_and_method(self) -> None:
        nobody = self.connect(Identity(ca_file=self.cluster.ca_file))
        before = self.cluster.page(1, "/metrics")
        refused = METHODS.keys() - {"Auth/DescribeLogin"}
        for method in refused:
            self.assertEqual(nobody.status(method), "UNAUTHENTICATED", method)
        after = self.cluster.page(1, "/metrics")
        self.assertEqual({method: refusals(after, method) - refusals(before, method) for method in refused},
                         dict.fromkeys(refused, 1))

    def test_a_request_that_grpc_refuses_for_its_size_is_no_failed_login(self) -> None:
        nobody = self.connect(Identity(ca_file=self.cluster.ca_file))
        for method in ("Log/Produce", "Log/Consume"):
            before = refusals(self.cluster.page(1, "/metrics"), method)
            call = nobody.open(method)
            call.requests.put(bytes(17 << 20))
            self.assertEqual(call.half_close().end(), "RESOURCE_EXHAUSTED")
            self.assertEqual(refusals(self.cluster.page(1, "/metrics"), method), before)

    def test_every_rpc_needs_exactly_its_rights(self) -> None:
        tested_elsewhere = {"Auth/Login", "Auth/DescribeLogin", "Log/ProduceStream"}
        self.assertEqual(METHODS.keys() - NEEDS.keys(), tested_elsewhere)
        who, client = self.user("walker", "")
        client.metadata["jangada-forwarded"] = "1"  # grants nothing, and spares the wait for an unknown topic
        for method, (rights, request) in NEEDS.items():
            with self.subTest(method):
                self.grant(who, rights)
                self.assertNotIn(client.status(method, **request), (DENIED, "UNAUTHENTICATED", "UNIMPLEMENTED"))
                for right in rights.split():
                    self.grant(who, rights, denied=right)
                    self.assertEqual(client.status(method, **request), DENIED, right)

    def test_a_users_quota_is_audited_and_holds_whatever_its_client_claims(self) -> None:
        _, client = self.user("greedy", "write:limited")
        self.admin.call("Admin/CreateTopic", name="limited")
        self.admin.call("Quotas/AlterQuotas", changes=[{"user": "greedy", "produce_bytes_per_second": 10}])
        self.audited("audit.log", ADMIN, "AlterQuotas", "quota", "user=greedy", "produce=10", "ok")
        large = {"topic": "limited", "records": [{"value": "dnZ2" * 1000}]}
        client.call("Log/Produce", **large)
        client.metadata |= {"jangada-forwarded": "1", "jangada-client-id": "another"}
        self.assertEqual(client.status("Log/Produce", **large), "RESOURCE_EXHAUSTED")
        self.admin.call("Admin/DeleteTopic", name="limited")
        self.admin.call("Trash/PurgeTopic", name="limited")

    def test_a_token_names_the_caller_before_a_certificate_does(self) -> None:
        who = dataclasses.replace(self.cluster.user("both"), tls_dir=self.cluster.admin.tls_dir)
        client = self.connect(who)
        client.metadata["jangada-client"] = "192.0.2.1"  # only nodes are believed
        seen = client.call("Auth/WhoAmI")
        self.assertEqual((seen.principal, seen.authenticated_by, seen.host), ("User:both", "password", "127.0.0.1"))
        for host, status in (("192.0.2.1", DENIED), ("127.0.0.1", "OK")):
            self.grant(who, "read:open", host=host)
            self.assertEqual(client.status("Log/Fetch", topic="open"), status)
        self.assertEqual(client.status("Auth/Login", user="both", password="wrong"), "UNAUTHENTICATED")
        for header in ("Bearer", "Basic YTpi", "Bearer " + "x" * 4000):
            client.metadata = {"authorization": header}
            self.assertEqual(client.status("Auth/WhoAmI"), "UNAUTHENTICATED")
        client.metadata = {}
        self.assertEqual(client.call("Auth/WhoAmI").principal, ADMIN)

    def test_answers_name_only_what_the_caller_may_see(self) -> None:
        who, client = self.user("curious", "describe describe:open describe:old describe:@ours")
        ours = {"group": "ours"}
        for method, request in (("Admin/ListTopics", {}), ("Admin/DescribeTopics", {}), ("Trash/ListTrash", {}),
                                ("Admin/DescribePartitions", {}), ("Maintenance/DescribeReplicas", {}),
                                ("ConsumerGroup/DescribeGroup", ours), ("ConsumerGroup/FetchOffsets", ours)):
            self.assertIn("secret", str(self.admin.call(method, **request)), method)
            answer = str(client.call(method, **request))
            self.assertNotIn("secret", answer, method)
            self.assertRegex(answer, '"(open|old)"', method)
        topic = client.call("Admin/DescribeTopics").topics[0]
        self.assertEqual((dict(topic.configs), topic.configs_hidden), ({}, True))
        self.assertEqual({one.topic for one in client.call("ClusterStatus/GetNodeReport").partitions},
                         {"TOPIC", "open"})
        self.assertNotIn("secret", client.open("Maintenance/CheckStop").send().half_close().responses.details())
        self.assertIn("hidden", str(client.call("ConsumerGroup/ListGroups")), "as in Kafka")
        self.grant(who, "describe:@ours")
        self.assertEqual([one.group for one in client.call("ConsumerGroup/ListGroups").groups], ["ours"])

    def test_a_produce_stream_notices_a_revoked_right_and_a_deleted_user(self) -> None:
        who, client = self.user("writer", "write:open")
        stream = client.open("Log/ProduceStream")

        def produce(topic: str) -> str:
            return str(stream.send(produce={"topic": topic, "records": RECORDS}).receive().error.code)
        self.assertEqual([produce("a-secret"), produce("missing"), produce("open")], [DENIED, DENIED, ""])
        self.grant(who, "write:z-secret")
        self.assertEqual([produce("open"), produce("z-secret")], [DENIED, ""])
        self.admin.call("Security/DeleteUser", name="writer")
        self.assertEqual(stream.send(produce={"topic": "z-secret", "records": RECORDS}).end(), "UNAUTHENTICATED")
        self.assertEqual(self.admin.call("Log/Fetch", topic="z-secret").high_watermark, 1)

    def test_a_stream_goes_on_when_the_same_password_is_set_again(self) -> None:
        who, client = self.user("steady", "write:open")
        stream = client.open("Log/ProduceStream")
        for _ in range(2):
            self.assertEqual(stream.send(produce={"topic": "open", "records": RECORDS}).receive().error.code, "")
            self.cluster.run("user", "set-password", "steady", "--new-password-file", str(who.password_file))

    def test_readers_and_members_notice_a_revoked_right_and_a_new_password(self) -> None:
        for status in (DENIED, "UNAUTHENTICATED"):
            who, client = self.user(status, "read:open read:@*")
            offset = self.admin.call("Log/Produce", topic="open", records=RECORDS).base_offset
            reader = client.open("Log/Consume").send(partitions=[{"topic": "open", "offset": offset}]).half_close()
            member = client.open("ConsumerGroup/Join").send(subscribe={"group": status, "topics": ["open"]})
            self.assertEqual(len(reader.receive().records), 1)
            self.assertTrue(any(message.assignment.partitions for message in member))
            if status == DENIED:
                self.grant(who, "describe:open describe:@*")
            else:
                self.admin.call("Security/SetPassword", name=status, password={"password": "bmV3LXBhc3N3b3Jk"})
            self.admin.call("Log/Produce", topic="open", records=RECORDS)
            self.assertRaisesRegex(Exception, status, reader.receive)
            self.assertEqual(member.send(heartbeat={}).end(), status)

    def test_a_fetch_that_waits_gets_nothing_that_was_written_after_its_right_was_revoked(self) -> None:
        who, client = self.user("patient", "read:open")
        offset = self.admin.call("Log/Produce", topic="open", records=RECORDS).base_offset + 1
        poll = client.open("Log/Fetch").send(topic="open", offset=offset, min_bytes=1, max_wait_ms=50_000).half_close()
        kcat = subprocess.Popen(["kcat", "-b", self.cluster.address(1, "kafka"), *who.kcat_options(), "-C",
                                 "-t", "open", "-o", str(offset), "-c", "1", "-X", "fetch.wait.max.ms=50000"],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(kcat.kill)
        wait_until(lambda: self.cluster.metric("jangada_waiting_fetches") == 2, 40, "both fetches to wait")
        self.grant(who, "describe:open")
        self.admin.call("Log/Produce", topic="open", records=RECORDS)
        self.assertEqual(poll.end(), DENIED)
        read, complaint = kcat.communicate(timeout=90)
        self.assertEqual(read, "")
        self.assertIn("authorization failed", complaint)

    def test_a_refused_read_of_several_topics_names_the_topic_in_its_detail(self) -> None:
        stream = self.user("choosy", "read:open")[1].open("Log/Consume")
        stream.send(partitions=[{"topic": "open"}, {"topic": "a-secret"}]).half_close().end()
        self.assertEqual((stream.detail().reason, stream.detail().topic), ("TOPIC_NOT_AUTHORIZED", "a-secret"))

    def test_a_member_commits_only_in_topics_that_it_may_read(self) -> None:
        member = self.user("member", "read:open read:@team")[1].open("ConsumerGroup/Join")
        member.send(subscribe={"group": "team", "topics": ["open"]}).receive()
        self.assertEqual(member.send(commit={"offsets": [{"topic": "a-secret"}]}).end(), DENIED)

    def test_changes_and_refusals_are_audited(self) -> None:
        _, client = self.user("maker", "create")
        client.call("Admin/CreateTopic", name="made")
        self.assertEqual(client.status("Admin/DeleteTopic", name="made"), DENIED)
        self.audited("audit.log", "User:maker", "127.0.0.1", "grpc", "CreateTopic", "made")
        self.audited("audit.refused.log", "User:maker", "DeleteTopic", "made")

    def test_the_console_acts_as_the_user_who_signed_in(self) -> None:
        who, _ = self.user("viewer", "describe:open create:noted")
        assert who.password_file
        password = who.password_file.read_text()
        nobody, wrong, console = (Console(self.cluster.port("http"), one, "viewer", who.ssl_context())
                                  for one in ("", "wrong", password))
        self.assertEqual((console.send("/").status, console.topics()), (200, ["open"]))
        for answer in (nobody.send("/"), nobody.send("/api/v1/Admin/ListTopics", "{}"), wrong.send("/")):
            self.assertEqual((answer.status, answer.headers["WWW-Authenticate"][:5]), (401, "Basic"))
        self.assertEqual(console.send("/api/v1/Admin/DeleteTopic", '{"name": "open"}').status, 403)
        console.call("Admin/CreateTopic", name="noted")
        self.audited("audit.log", "User:viewer", "console", "CreateTopic", "noted")
        self.cluster.run("user", "set-password", "viewer", "--new-password-file", str(who.password_file),
                         "--iterations", "8192")
        self.assertEqual(console.topics(), ["open"], "its token is void, but its password is right")
        self.admin.call("Security/DeleteUser", name="viewer")
        self.assertEqual(console.send("/api/v1/Admin/ListTopics", "{}").status, 401)
        node = self.cluster.members[1]
        for file in (node.log, *node.data.glob("audit*")):
            self.assertNotIn(password, file.read_text())

    def test_the_status_has_the_lag_of_visible_groups_only(self) -> None:
        _, client = self.user("operator", "describe describe:@ours")
        wait_until(lambda: 'group="hidden"' in self.cluster.page(1, "/metrics"), 60, "the node to measure lags")
        for method in ("ClusterStatus/GetStatus", "ClusterStatus/GetNodeReport"):
            self.assertEqual([one.group for one in client.call(method, with_groups=True).groups], ["ours"])


class HalfClosed(ClosedCluster):
    """Node 1 still allows everything to anonymous clients."""

    def settings_of(self, number: int) -> list[str]:
        lenient = ["allow_anonymous=true", f"security.super_users={ADMIN};User:ANONYMOUS"]
        return [*super().settings_of(number), *(lenient if number == 1 else [])]


class ForwardingTest(AccessCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(HalfClosed(settings=SMALL))
        cls.admin = cls.connect(cls.cluster.admin)
        cls.admin.call("Admin/CreateTopic", name="spread", assignment=[{"node_ids": [1]}, {"node_ids": [2]}])

    def test_a_user_reaches_other_nodes_with_its_own_rights(self) -> None:
        _, client = self.user("far", "write:spread")
        self.assertEqual(client.status("Log/Produce", topic="spread", partition=1, records=RECORDS), "OK")
        self.assertEqual(client.status("Log/Fetch", topic="spread", partition=1), DENIED)

    def test_a_transaction_needs_its_id_and_is_named_only_to_those_who_may_describe_it(self) -> None:
        self.admin.call("Admin/CreateTopic", name="held", assignment=[{"node_ids": [2]}])
        self.addCleanup(self.admin.call, "Admin/DeleteTopic", name="held")
        who, client = self.user("payer", "write:held write:#secret")
        secret = {"transactional_id": "secret"}
        producer = client.call("Transactions/Init", **secret).producer
        produce = {"topic": "held", "partition": 0, "records": RECORDS, "producer_id": producer.producer_id,
                   "producer_epoch": producer.producer_epoch, "base_sequence": 0}
        self.assertEqual(client.status("Log/Produce", **produce, **X), DENIED)
        self.assertEqual(client.call("Log/ProduceStream", produce={**produce, **X}).error.code, DENIED)
        client.call("Log/Produce", **produce, **secret)
        self.admin.call("Transactions/Init", transactional_id="visible")

        self.grant(who, "read:held describe:#visible alter")
        for asker, name in ((self.admin, "secret"), (client, "")):
            [state] = asker.call("Admin/DescribePartitions", topics=["held"]).partitions
            self.assertEqual(state.holding_transaction.transactional_id, name)
            self.assertGreater(state.holding_transaction.start_ms, 0)

            def is_told(asker: RawClient = asker, name: str = name) -> bool:
                """A slow machine may miss the moment before the deadline in which the node answers."""
                stream = Stream(asker.channel, "Log/Consume", asker.metadata, seconds=2)
                stream.send(partitions=[{"topic": "held"}], stop_at_current_end=True).half_close().end()
                told = stream.responses.details() or ""
                self.assertTrue(name or "secret" not in told, told)
                return "holds back" in told and name in told
            wait_until(is_told, 40, "a read to the end to name the transaction")
        listed = client.call("Transactions/List", include_ended=True, limit=1)
        self.assertEqual(([one.transactional_id for one in listed.transactions], listed.truncated),
                         (["visible"], False))
        self.grant(who, "describe:#secret alter")
        for info in (client.call("Transactions/Describe", **secret), *client.call("Transactions/List").transactions):
            self.assertEqual((list(info.partitions), info.partition_count), ([], 1))
        client.call("Transactions/Abort", **secret)
        self.audited("audit.log", "User:payer", "Abort", "transactional-id", "secret")

    def test_an_anonymous_call_does_not_gain_the_rights_of_the_node_that_forwards_it(self) -> None:
        who = Identity(ca_file=self.cluster.ca_file)
        nobody = self.connect(who)
        for partition, status in ((0, "OK"), (1, DENIED)):
            where = {"topic": "spread", "partition": partition}
            self.assertEqual(nobody.status("Log/Produce", **where, records=RECORDS), status)
            self.assertEqual(nobody.status("Log/Consume", partitions=[where], stop_at_current_end=True), status)
            ack = nobody.call("Log/ProduceStream", produce={**where, "records": RECORDS})
            self.assertEqual(ack.error.code or "OK", status)
        console = Console(self.cluster.port("http"), tls=who.ssl_context())
        self.assertEqual(console.call("Auth/WhoAmI")["principal"], "User:ANONYMOUS")
        self.assertEqual(self.cluster.metric("jangada_grpc_anonymous_calls_total"), 7)

    def test_the_status_asks_all_nodes_and_names_no_hidden_topic(self) -> None:
        _, client = self.user("watcher", "describe")
        wait_until(lambda: all(node.reported for node in client.call("ClusterStatus/GetStatus").nodes), 60, "reports")
        self.assertIn("differs from nodes 2 and 3 in allow_anonymous", str(client.call("ClusterStatus/GetStatus")))
        self.cluster.stop(1)
        self.addCleanup(self.cluster.restart, 1)
        # Advice that names a topic is given only while the nodes agree.
        self.cluster.start(1, settings=["allow_anonymous=false", f"security.super_users={ADMIN}"])
        for asker, topic in ((self.admin, "spread"), (client, "TOPIC")):
            wait_until(lambda asker=asker, topic=topic: asker.status("ClusterStatus/GetStatus") == "OK"
                       and f"topic alter {topic}" in str(asker.call("ClusterStatus/GetStatus")), 60, "the advice")
