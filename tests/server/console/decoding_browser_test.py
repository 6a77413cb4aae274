"""Avro, Protobuf and a registry's JSON in the console of a closed node, in headless Chromium; and odd characters."""

import contextlib
import json
import unittest
from typing import Any

from selenium.webdriver.common.keys import Keys

from tests.fixture.closed_cluster import ClosedCluster, Identity
from tests.fixture.features import needs_avro
from tests.fixture.local_cluster import wait_until
from tests.server.console import registry_records as registry
from tests.server.console.browser import Browser
from tests.server.console.console_client import Client, encoded
from tests.server.console.registry_records import avro_long, framed, reference, schema_record

KEYS = ".record > summary > :nth-child(4)"
VALUES = ".record > summary > :nth-child(5)"
REMARKS = ".part p:not(:empty)"
AVRO_TEXT = ('{"id":9007199254740994,"customer":"Ana Lima","total":-12.05,"placed":"2026-12-28T10:00:01.123Z",'
             '"due":"2027-01-05","state":"PAID","ship_to":{"city":"Fortaleza","zip":60000},'
             '"bill_to":{"city":"Recife","zip":null},"items":["rope","sail"],"tags":{"weight":1.5}}')
PROTOBUF_TEXT = ('{"id":9007199254740993,"customer":"José Araújo","state":"PAID","lines":[{"sku":"rope","count":2}],'
                 '"tags":[{"key":"gift","value":1}],"total":{"currency":"BRL","cents":-1205},'
                 '"placed":"2026-12-28T10:00:00Z","card":"visa"}')
JSON_TEXT = '{"id":1,"customer":"Ana Lima"}'
NESTED_BY_NUMBERS = 'protobuf? {"1":"nested","2":7}'


class DecodingConsoleTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(ClosedCluster(nodes=1, settings=["shards=1", "tls.http_mode=off"]))
        cls.operator = cls.cluster.user("operator")
        cls.cluster.allow(cls.operator, "--topic", "*", "--operation", "all")
        cls.api = Client(cls.cluster.port("http"), cls.operator.password_file.read_text(), "operator")
        # On a busy machine the console's first connection to its node can time out.
        wait_until(lambda: cls.api.send("/api/v1/Auth/WhoAmI", "{}").status == 200, 60, "the console", 0.1)
        cls.api.call("Admin/CreateTopic", name="_schemas", partitions=1)
        noise = [{"key": encoded('{"keytype":"NOOP","magic":0}')},
                 {"key": encoded("null"), "value": encoded(b"\xff")}, {}]
        cls.register(*noise, *registry.SCHEMAS)
        cls.page = cls.enterClassContext(contextlib.closing(Browser()))

    def tearDown(self) -> None:
        self.assertEqual(self.page.errors(), [])
        self.page.assert_fits_a_phone()

    @classmethod
    def register(cls, *records: dict[str, str]) -> None:
        cls.api.call("Log/Produce", topic="_schemas", partition=0, records=records)

    def topic(self, name: str, *records: bytes | dict[str, Any]) -> None:
        self.api.call("Admin/CreateTopic", name=name, partitions=1)
        self.produce(name, *records)

    def produce(self, topic: str, *records: bytes | dict[str, Any]) -> None:
        self.api.call("Log/Produce", topic=topic, partition=0,
                      records=[{"value": encoded(one)} if isinstance(one, bytes) else one for one in records])

    def open(self, topic: str, who: Identity | None = None) -> None:
        who = who or self.operator
        address = self.cluster.address(1, "http")
        self.page.driver.get(f"http://{who.name}:{who.password_file.read_text()}@{address}/icon.svg")
        self.page.driver.get(f"http://{address}/#/topics/{topic}/records?from=start")

    def search(self, text: str) -> None:
        self.page.fill("Search", text)
        self.page.press("Show")

    @needs_avro
    def test_what_the_serializers_wrote_is_read_and_searched(self) -> None:
        page = self.page
        self.topic("orders", {"key": encoded(registry.AVRO_KEY), "value": encoded(registry.AVRO_VALUE)},
                   registry.PROTOBUF_VALUE, registry.PROTOBUF_NESTED_VALUE, registry.JSON_VALUE,
                   registry.PROTOBUF_NESTED_VALUE[8:], b"\x08\x80", (5).to_bytes(8, "big"))
        self.open("orders")
        page.expect_all(VALUES, [AVRO_TEXT[:200], PROTOBUF_TEXT[:200], '{"sku":"nested","count":7}', JSON_TEXT,
                                 NESTED_BY_NUMBERS, "hex 08 80", "hex 00 00 00 00 00 00 00 05"])
        self.assertEqual(page.texts(KEYS)[0], '"order-1"')
        self.assertNotIn("could not be decoded", page.texts("main")[0])
        page.script("document.querySelectorAll('.record').forEach((record) => (record.open = true))")
        page.expect_all(REMARKS, ["Avro schema 2", "Avro schema 3, shop.Order", "Protobuf schema 5, shop.Order",
                                  "Protobuf schema 5, shop.Order.Line", "JSON schema 6", "Protobuf by field numbers"])
        page.expect(".json", '"items": [2 items] "rope" "sail" "tags": {1 field} "weight": 1.5')
        page.expect(".json", '"placed": "2026-12-28T10:00:00Z" "card": "visa"')
        page.assert_fits_a_phone()
        # None of these texts is in the bytes.
        for text, marks in (("paid", ["PAID"] * 2), ("-12.05", ["-12.05"]), ('"2":7', ['"2":7']), ('1"', ['1"', '1"'])):
            self.search(text)
            page.expect_all(".record mark", marks)

    def test_a_search_decodes_thousands_of_records_in_a_few_calls(self) -> None:
        self.register(schema_record("count-value", 20, '"long"'))
        self.topic("count", *(framed(20, avro_long(7_000_000 + number)) for number in range(3000)))
        self.open("count")
        self.page.expect("[role=status]", "50 records")
        self.page.script("performance.clearResourceTimings()")
        self.search("7002999")
        self.page.expect_all(VALUES, ["7002999"])
        self.page.expect("[role=status]", "Searched 3,000")
        calls = self.page.script("return performance.getEntriesByType('resource').map((entry) => entry.name)")
        self.assertIn(sum(url.endswith("/api/decode") for url in calls), range(2, 30))

    def test_a_record_that_cannot_be_decoded_says_why_and_stops_no_other(self) -> None:
        page = self.page
        endless = {"type": "record", "name": "Self", "fields": [{"name": "again", "type": "Self"}]}
        removed = schema_record("removed", 33, '"int"')
        self.register(schema_record("endless", 30, endless), removed, {"key": removed["key"]},
                      schema_record("orphan", 31, '"Gone"', references=[reference("Gone", "gone")]),
                      schema_record("marked", 32, '"int"', deleted=True),
                      schema_record(":.other:mixed-value", 32, '"boolean"'),
                      schema_record("kept", 35, '"int"', deleted=True))
        self.topic("mixed", *[framed(30, b"")] * 4, framed(31, b""), framed(33, b"\x02"), framed(34, b"\x02"),
                   registry.AVRO_KEY + b"!", framed(32, b"\x01"), framed(35, b"\x02"))
        self.open("mixed")
        page.expect("p.warning", "6 values could not be decoded. Avro schema 30: it takes more time or memory")
        self.assertEqual(page.texts(VALUES)[-2:], ["true", "1"])
        page.script("document.querySelectorAll('.record').forEach((record) => (record.open = true))")
        page.expect_all(".part p.warning:not(:empty)", [
            *["Avro schema 30: it takes more time or memory than the decoder has."] * 3,
            "Avro schema 30: the decoder has failed on too many of its values.",
            "Avro schema 31: it refers to version 1 of gone, which is not in _schemas.",
            "Avro schema 2: the bytes do not fit the schema: more of them follow the value."])
        for schema in (33, 34):
            page.expect(".part p.muted", f"The first bytes may name schema {schema}, but it is not in _schemas.")

    def test_a_schema_that_is_registered_while_following_is_found(self) -> None:
        self.topic("live", registry.AVRO_KEY)
        self.open("live")
        self.page.press("Follow")
        self.page.expect("[role=status]", "1 record")
        self.register(schema_record("live-value", 40, '"int"'))
        self.produce("live", framed(40, avro_long(42)))
        self.page.expect_all(VALUES, ["42", '"order-1"'])

    def test_a_viewer_who_may_not_read_the_schemas_learns_nothing_of_them(self) -> None:
        guest = self.cluster.user("guest")
        self.cluster.allow(guest, "--topic", "public", "--operation", "read")
        self.topic("public", registry.AVRO_KEY, registry.PROTOBUF_NESTED_VALUE, registry.JSON_VALUE)
        self.open("public", guest)
        self.page.expect_all(VALUES, [f"hex {registry.AVRO_KEY.hex(' ')}", NESTED_BY_NUMBERS, JSON_TEXT])
        self.search("ana")
        self.page.expect("[role=status]", "1 value could be searched only as bytes. "
                         "The first bytes may name schema 2, but you may not read the topic _schemas.")
        request = json.dumps({"format": "FIELD_NUMBERS", "values": ["CAE="]})
        for password in ("", "a wrong password"):
            stranger = Client(self.cluster.port("http"), password, "guest")
            self.assertEqual(stranger.send("/api/decode", request).status, 401)

    def test_a_record_that_is_too_large_for_the_page_stops_no_other(self) -> None:
        lines = self.cluster.folder / "large"
        lines.write_text(f"before\n{'x' * 20_000_000}\nafter\n")
        self.cluster.run("topic", "create", "large", "--partitions", "1", "--config", "max.message.bytes=4000000")
        self.cluster.run("produce", "large", str(lines), "--timeout", "60")
        self.open("large")
        large = "20000000 bytes: too large for the console; read it with jangada consume"
        self.page.expect_all(VALUES, ["before", large, "after"])

    def test_characters_that_reverse_text_are_spelled_out(self) -> None:
        page = self.page
        name, shown = "invoice\u202egpj.exe", "invoice<U+202E>gpj.exe"
        self.topic("reversed", {"key": encoded(name), "value": encoded(json.dumps({name: "\u2067\u200f"})),
                                "headers": [{"key": name, "value": encoded("\u061c." * 1001)}]},
                   framed(2, avro_long(len(name.encode())) + name.encode()))
        self.open("reversed")
        page.expect(VALUES, f'"{shown}"')
        page.find("//summary").send_keys(Keys.ENTER)
        page.expect_all(".part .card", [shown, f'{{1 field}} "{shown}": "<U+2067><U+200F>"', "<U+061C>." * 1001])
        page.expect(".part", f"Header {shown}")
        self.assertFalse(page.script(r"return /\p{Bidi_Control}/u.test(document.body.textContent)"))

    def test_a_header_name_that_is_not_utf8_is_shown_and_downloaded_with_its_bytes(self) -> None:
        page = self.page
        self.topic("raw", {"value": encoded("v"), "headers": [{"raw_key": encoded(b"a\xff"), "value": encoded("x")}]})
        self.open("raw")
        page.find("//summary").send_keys(Keys.ENTER)
        page.expect(".part", "Header a\ufffd name in hex: 61 ff")
        page.driver.execute_cdp_cmd("Browser.setDownloadBehavior",
                                    {"behavior": "allow", "downloadPath": str(self.cluster.folder)})
        page.press("Record as JSON")
        file = self.cluster.folder / "raw-0-0.json"
        saved = page.until(lambda: file.exists() and file.read_text(), file.name)
        self.assertEqual(json.loads(saved), json.loads(self.cluster.run("consume", "raw", "-o", "json")))
        self.assertIn(encoded(b"a\xff"), saved)
