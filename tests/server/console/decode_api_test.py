"""The console's decoder on a real node: what it makes of Avro and Protobuf, and that no input harms the node."""

import concurrent.futures
import json
import os
import pathlib
import random
import signal
import struct
import subprocess
import tempfile
import unittest
from typing import Any

from tests.fixture.features import MISSING
from tests.fixture.local_cluster import Cluster, wait_until
from tests.server.console import registry_records as registry
from tests.server.console.console_client import Client, encoded
from tests.server.console.registry_records import avro_long, varint

SANITIZED = os.environ.get("JANGADA_SANITIZED") == "1"
CALLS_OF_ONE_ADDRESS = 8
DAMAGED_VALUES = int(os.environ.get("JANGADA_DAMAGED_VALUES", "300"))  # of each format


def record(name: str, **fields: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": key, "type": type_} for key, type_ in fields.items()]}


def sized(number: int, content: bytes) -> bytes:
    """A Protobuf field with a length."""
    return varint(number << 3 | 2) + varint(len(content)) + content


class DecodeApiTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, settings=["shards=1"]))
        cls.client = Client(cls.cluster.port("http"))

    def post(self, request: Any) -> Any:
        answer = self.client.send("/api/decode", request if isinstance(request, str) else json.dumps(request))
        self.assertEqual(answer.status, 200, answer.text)
        return json.loads(answer.text)

    def decode(self, request: dict[str, Any], values: tuple[bytes, ...]) -> list[str]:
        """The text or the error of each value. An answer may end early, so it asks as often as the page would."""
        results: list[Any] = []
        while len(results) < len(values):
            results += self.post({**request, "values": [encoded(value) for value in values[len(results):]]})
        for result in results:
            json.loads(result.get("json", "0"))
        return [result.get("json") or f"error: {result['error']}" for result in results]

    def avro(self, schema: Any, *values: bytes, references: tuple[Any, ...] = ()) -> list[str]:
        if "avro" in MISSING:
            self.skipTest("this build lacks Avro's C library")
        sources = [{"name": "", "text": json.dumps(one)} for one in (*references, schema)]
        return self.decode({"format": "AVRO", "sources": sources}, values)

    def protobuf(self, text: str, *values: bytes, message: tuple[int, ...] = (0,)) -> list[str]:
        sources = [{"name": "money.proto", "text": registry.MONEY}, {"name": "main", "text": text}]
        return self.decode({"format": "PROTOBUF", "sources": sources, "message": message}, values)

    def by_numbers(self, *values: bytes) -> list[str]:
        return self.decode({"format": "FIELD_NUMBERS"}, values)

    def test_avro_is_decoded_or_the_build_says_that_it_cannot(self) -> None:
        (text,) = self.decode({"format": "AVRO", "sources": [{"name": "", "text": '"int"'}]}, (b"\x02",))
        self.assertRegex(text, "built without Avro" if "avro" in MISSING else "^1$")

    def test_avro_scalars_and_logical_types_keep_every_digit(self) -> None:
        def logical(type_: str, name: str, **more: int) -> dict[str, Any]:
            return {"type": type_, "logicalType": name, **more}

        huge = (-(10**40) - 1).to_bytes(17, "big", signed=True)
        for schema, value, text in (
                ("long", avro_long(-2**63), "-9223372036854775808"),
                ("float", struct.pack("<f", 0.1), "0.1"),
                ("double", struct.pack("<d", float("-inf")), '"-Infinity"'),
                ("boolean", b"\1", "true"),
                ("null", b"", "null"),
                ({"type": "array", "items": record("Empty")}, b"\x04\0", "[{},{}]"),
                ("string", b'\x08a\0"\xff', '"a\\u0000\\"\ufffd"'),
                ("bytes", b"\x04\0\xff", '"hex 00 ff"'),
                ("bytes", b"raw", '"raw"'),
                (logical("bytes", "decimal", scale=3), b"\x02\x05", "0.005"),
                (logical("bytes", "decimal", scale=2), avro_long(17) + huge, f"-1{'0' * 38}.01"),
                ({**logical("fixed", "decimal", size=2), "name": "F"}, b"\x80\0", "-32768"),
                (logical("long", "timestamp-micros"), avro_long(-1), '"1969-12-31T23:59:59.999999Z"'),
                (logical("long", "local-timestamp-millis"), avro_long(5), '"1970-01-01T00:00:00.005"'),
                (logical("long", "timestamp-millis"), avro_long(2**63 - 1), "9223372036854775807"),
                (logical("int", "time-millis"), avro_long(3_723_004), '"01:02:03.004"'),
                (logical("int", "no-such-type"), avro_long(7), "7")):
            self.assertEqual(self.avro(schema, value), [text], schema)

    def test_avro_names_are_found_in_namespaces_references_and_their_own_record(self) -> None:
        node = {**record("Node", value="int", next=["null", "Node"]), "namespace": "a.b"}
        self.assertEqual(self.avro(node, b"\x02\x02\x04\0"), ['{"value":1,"next":{"value":2,"next":null}}'])
        color = {"type": "enum", "name": "Color", "symbols": ["RED", "BLUE"]}
        twice = record("x.Twice", first={"type": {"type": "Color"}}, second="Color")
        twice["fields"][0]["default"] = "\0"
        self.assertEqual(self.avro(twice, b"\x02\0", references=(color,)), ['{"first":"BLUE","second":"RED"}'])
        events = self.avro(["e.Paid", "e.Sent", "int"], b"\x02\x06", b"\x04\x06",
                           references=(record("e.Paid"), record("e.Sent", to="int")))
        self.assertEqual(events, ['{"e.Sent":{"to":3}}', "3"])

    def test_protobuf_shows_defaults_maps_any_and_the_fields_that_its_schema_lacks(self) -> None:
        text = """syntax = "proto3"; import "google/protobuf/any.proto"; import "confluent/meta.proto";
            import "google/type/date.proto"; import "money.proto";
            message M { map<int32, string> names = 1; message Inner { bytes raw = 1; } google.protobuf.Any any = 2;
              google.type.Date day = 3 [(confluent.field_meta).doc = "x"];
              uint64 zero = 4; optional bool absent = 5; }"""
        packed = sized(1, b"x/shop.common.Money") + sized(2, b"\x10\x03")
        value = sized(1, b"\x08\x07\x12\x01a") + sized(2, packed) + sized(3, b"\x08\x05") + b"\x48\x01"
        self.assertEqual(self.protobuf(text, value, sized(2, sized(1, b"x/Other") + sized(2, b"\x01"))), [
            '{"names":{"7":"a"},"any":{"@type":"shop.common.Money","currency":"","cents":-2},'
            '"day":{"1":5},"zero":0,"9":1}',
            '{"names":{},"any":{"type_url":"x/Other","value":"hex 01"},"zero":0}'])
        for index in (0, 1):  # without and with the map's entries
            self.assertEqual(self.protobuf(text, b"\x0a\x01\xff", message=(0, index)), ['{"raw":"hex ff"}'])
        spelled_out = """syntax = "proto3"; message M { repeated AEntry a = 1;
            message AEntry { option map_entry = true; string key = 1; bool value = 2; } }"""
        self.assertEqual(self.protobuf(spelled_out, sized(1, b"\x0a\x01k\x10\x01")), ['{"a":{"k":true}}'])

    def test_a_protobuf_schema_may_be_a_descriptor_in_base64(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "m.proto").write_text('syntax = "proto2"; message M { required sint32 n = 1; }')
            files = subprocess.check_output(["protoc", "-o/dev/stdout", "m.proto"], cwd=folder, timeout=60)
        self.assertEqual(self.protobuf(encoded(files[2:]), b"\x08\x03", b""), ['{"n":-2}', "{}"])

    def test_protobuf_without_a_schema_is_shown_by_field_numbers(self) -> None:
        value = (b"\x08" + varint(2**64 - 5) + sized(2, b"hi") + sized(2, b"\xff") + sized(3, sized(1, b"x" * 36))
                 + b"\x21" + struct.pack("<d", 2.5) + b"\x2d" + struct.pack("<i", 9))
        self.assertEqual(self.by_numbers(value, value[:-1], b"\x08\x80\0", b"\x0b\x0c"), [
            f'{{"1":-5,"2":["hi","hex ff"],"3":{{"1":"{"x" * 36}"}},"4":2.5,"5":9}}',
            *["error: it is no Protobuf"] * 3])

    def test_a_wrong_schema_value_or_request_gets_its_reason(self) -> None:
        color = {"type": "enum", "name": "Color", "symbols": ["RED"]}
        chain = record("Node", next=["null", "Node"])
        wordy = {"type": "array", "items": record("R", **{"n" * 5000: "null"})}
        for [text], reason in (
                (self.avro("int", b"\x02\x02"), "more of them follow"),
                (self.avro("string", b"\x08ab"), "do not fit the schema"),
                (self.avro("string", avro_long(2**40)), "more than 32 MiB"),
                (self.avro({"type": "array", "items": "null"}, avro_long(2**40)), "more than 32 MiB"),
                (self.avro(color, b"\x02"), "Color has no symbol 1"),
                (self.avro(chain, b"\x02" * 200 + b"\0"), "nested more than 100 deep"),
                (self.avro(wordy, avro_long(1000) + b"\0"), "longer than 4 MiB"),
                (self.avro(record("R", a="Missing"), b""), 'does not declare the type "Missing"'),
                (self.avro({"type": "record", "name": "R"}, b""), "key 'fields' not found"),
                (self.protobuf("message {", b""), "line 1: Expected message name"),
                (self.protobuf("message M {}", b"", message=(1,)), "a message that it lacks"),
                (self.protobuf("message M {}", b"\x0a\x05"), "they are no M")):
            self.assertRegex(text, f"^error: .*{reason}")
        for body in ("", "[", "[]", '{"format": "AVRO", "values": [""]}', '{"format": "FIELD_NUMBERS", "values": [1]}'):
            self.assertIn("error", self.post(body)[0], body)

    def test_a_value_that_ends_the_decoder_stops_only_itself(self) -> None:
        died = "error: it takes more time or memory than the decoder has"
        tree = record("R0", a="null")
        for level in range(14):
            tree = record(f"R{level + 1}", a=tree, b=f"R{level}")
        # Each byte repeats the map's empty key, and so reads thousands of nulls again: minutes of work.
        slow = avro_long(1_000_000) + bytes(1_000_001)
        self.assertEqual(self.avro({"type": "map", "values": tree}, b"\0", slow, b"\0"), ["{}", died, "{}"])
        self.assertEqual(self.avro(record("Self", again="Self"), b""), [died])  # the stack
        if not SANITIZED:  # with a sanitizer the decoder has no limit on memory
            wide = "".join(f"repeated string f{number} = {number};" for number in range(2, 1000))
            self.assertEqual(self.protobuf(f"message M {{ repeated M m = 1; {wide} }}", b"\x0a\0" * 20_000), [died])
        self.assertEqual(self.avro("int", b"\x02"), ["1"])
        log = self.cluster.members[1].log
        wait_until(lambda: "console decoder ended over a schema or value" in log.read_text(), 60, "the line in the log")

    def test_damaged_values_give_json_or_an_error(self) -> None:
        draw = random.Random(1)

        def damaged(value: bytes) -> list[bytes]:
            places = (draw.randrange(len(value)) for _ in range(DAMAGED_VALUES))
            return [value[:at] + draw.randbytes(draw.randrange(4)) + value[at + 1:] for at in places]

        for texts in (self.avro(registry.AVRO_ORDER, *damaged(registry.AVRO_VALUE[5:]), references=(registry.ADDRESS,)),
                      self.protobuf(registry.PROTOBUF_ORDER, *damaged(registry.PROTOBUF_VALUE[7:]), message=(1,)),
                      self.by_numbers(*damaged(registry.PROTOBUF_VALUE[7:]))):
            self.assertEqual({text[0] for text in texts}, {"{", "e"})
            self.assertEqual([text for text in texts if "than the decoder has" in text], [])

    def started_decoder(self) -> int:
        self.assertEqual(self.avro("int", b"\x02"), ["1"])
        return int(subprocess.check_output(["pgrep", "--parent", str(self.cluster.pid(1))], timeout=60))

    def test_a_decoder_that_hangs_holds_up_nothing_else_and_an_address_has_its_share_of_calls(self) -> None:
        pid = self.started_decoder()
        os.kill(pid, signal.SIGSTOP)
        body = '{"format": "FIELD_NUMBERS", "values": []}'
        with concurrent.futures.ThreadPoolExecutor(CALLS_OF_ONE_ADDRESS + 1) as pool:
            calls = [pool.submit(self.client.send, "/api/decode", body) for _ in range(CALLS_OF_ONE_ADDRESS + 1)]
            self.assertEqual(next(concurrent.futures.as_completed(calls)).result().status, 429)
            self.assertEqual(self.client.send("/healthz").status, 200)
            self.assertEqual(self.client.topics(), [])
            os.kill(pid, signal.SIGCONT)
        self.assertEqual([call.result().status for call in calls].count(200), CALLS_OF_ONE_ADDRESS)

    def test_a_decoder_that_was_killed_is_started_again(self) -> None:
        pid = self.started_decoder()
        os.kill(pid, signal.SIGKILL)
        wait_until(lambda: ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text(), 60, "the decoder's end")
        self.assertEqual(self.avro("int", b"\x04"), ["2"])
        self.assertFalse(pathlib.Path(f"/proc/{pid}").exists())
