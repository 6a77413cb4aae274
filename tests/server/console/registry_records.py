"""Schemas as Karapace 6.2 keeps them in _schemas, and values as confluent-kafka's serializers write them."""

import json
from typing import Any

from tests.server.console.console_client import encoded

ADDRESS = {"type": "record", "name": "Address", "namespace": "shop.common", "fields": [
    {"name": "city", "type": "string"}, {"name": "zip", "type": ["null", "int"], "default": None}]}
AVRO_ORDER = {"type": "record", "name": "Order", "namespace": "shop", "fields": [
    {"name": "id", "type": "long"},
    {"name": "customer", "type": "string"},
    {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}},
    {"name": "placed", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "due", "type": {"type": "int", "logicalType": "date"}},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
    {"name": "ship_to", "type": "shop.common.Address"},
    {"name": "bill_to", "type": ["null", "shop.common.Address"]},
    {"name": "items", "type": {"type": "array", "items": "string"}},
    {"name": "tags", "type": {"type": "map", "values": "double"}}]}
MONEY = 'syntax = "proto3";\npackage shop.common;\n\nmessage Money {\n  string currency = 1;\n  sint64 cents = 2;\n}\n'
PROTOBUF_ORDER = """syntax = "proto3";
package shop;

import "money.proto";
import "google/protobuf/timestamp.proto";

message Ping {}
message Order {
  int64 id = 1;
  string customer = 2;
  .shop.Order.State state = 3;
  repeated .shop.Order.Line lines = 4;
  repeated .shop.Order.TagsEntry tags = 5;
  .shop.common.Money total = 6;
  .google.protobuf.Timestamp placed = 7;

  oneof pay {
    string card = 8;
    string pix = 9;
  }

  message TagsEntry {
    string key = 1;
    int32 value = 2;
  }
  message Line {
    string sku = 1;
    int32 count = 2;
  }
  enum State {
    NEW = 0;
    PAID = 1;
  }
}
"""

AVRO_KEY = b"\x00\x00\x00\x00\x02\x0eorder-1"
AVRO_VALUE = (b"\x00\x00\x00\x00\x03\x84\x80\x80\x80\x80\x80\x80 \x10Ana Lima\x04\xfbK"
              b"\xc6\xe5\xbd\xc1\xd7h\xae\xc5\x02\x02"
              b"\x12Fortaleza\x02\xc0\xa9\x07\x02\x0cRecife\x00\x04\x08rope\x08sail\x00"
              b"\x02\x0cweight\x00\x00\x00\x00\x00\x00\xf8?\x00")
PROTOBUF_VALUE = (b'\x00\x00\x00\x00\x05\x02\x02\x08\x81\x80\x80\x80\x80\x80\x80\x10'
                  b'\x12\rJos\xc3\xa9 Ara\xc3\xbajo\x18\x01'
                  b'"\x08\n\x04rope\x10\x02*\x08\n\x04gift\x10\x01'
                  b'2\x08\n\x03BRL\x10\xe9\x12:\x06\x08\xa0\xe6\xc8\xd9\x06B\x04visa')
PROTOBUF_NESTED_VALUE = b"\x00\x00\x00\x00\x05\x04\x02\x02\n\x06nested\x10\x07"
JSON_VALUE = b'\x00\x00\x00\x00\x06{"id":1,"customer":"Ana Lima"}'


def framed(schema_id: int, payload: bytes) -> bytes:
    return b"\0" + schema_id.to_bytes(4, "big") + payload


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def avro_long(number: int) -> bytes:
    return varint(number << 1 ^ number >> 63)


def schema_record(subject: str, schema_id: int, schema: Any, **members: Any) -> dict[str, str]:
    """Version 1 of a subject. A schema that is no text becomes JSON."""
    key = {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1}
    value = {"subject": subject, "version": 1, "id": schema_id,
             "schema": schema if isinstance(schema, str) else json.dumps(schema), "deleted": False, **members}
    return {"key": encoded(json.dumps(key)), "value": encoded(json.dumps(value))}


def reference(name: str, subject: str) -> dict[str, Any]:
    return {"name": name, "subject": subject, "version": 1}


SCHEMAS = [
    schema_record("address", 1, ADDRESS),
    schema_record("avro-key", 2, {"type": "string"}),
    schema_record("avro-value", 3, AVRO_ORDER, references=[reference("shop.common.Address", "address")]),
    schema_record("money.proto", 4, MONEY, schemaType="PROTOBUF"),
    schema_record("protobuf-value", 5, PROTOBUF_ORDER, schemaType="PROTOBUF",
                  references=[reference("money.proto", "money.proto")]),
    schema_record("json-value", 6, {"title": "Order", "type": "object"}, schemaType="JSON"),
]
