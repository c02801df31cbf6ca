"""Writes or checks one invoice in Confluent's wire format: client.py write|expect REGISTRY_URL

Compared with the Go type, this schema orders the fields differently, has "legacy", and lacks "copies".
"""
import datetime
import json
import struct
import sys
import urllib.request

import fastavro

SCHEMA = {"type": "record", "name": "InvoiceIssued", "namespace": "billing", "fields": [
    {"name": "legacy", "type": "double", "default": 0.5},
    {"name": "cents", "type": "long"},
    {"name": "id", "type": "string"},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["PAID", "OPEN"]}},
    {"name": "note", "type": ["string", "null"]},
    {"name": "tags", "type": {"type": "array", "items": "string"}},
    {"name": "taxes", "type": {"type": "map", "values": "int"}},
    {"name": "issued", "type": {"type": "long", "logicalType": "timestamp-millis"}},
]}
INVOICE = {
    "legacy": 0.5, "cents": -1999, "id": "größe-7", "state": "PAID", "note": "thanks", "tags": ["a", "b"], "taxes": {"vat": 19},
    "issued": datetime.datetime(2023, 11, 14, 22, 13, 20, 123000, datetime.timezone.utc),
}
command, registry = sys.argv[1:]


def call(path, body=None):
    request = urllib.request.Request(registry + path, body and json.dumps(body).encode(), {"Content-Type": "application/vnd.schemaregistry.v1+json"})
    return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))


if command == "write":
    schema_id = call("/subjects/invoices-value/versions", {"schema": json.dumps(SCHEMA)})["id"]
    sys.stdout.buffer.write(struct.pack(">bI", 0, schema_id))
    fastavro.schemaless_writer(sys.stdout.buffer, SCHEMA, INVOICE)
else:
    magic, schema_id = struct.unpack(">bI", sys.stdin.buffer.read(5))
    writer = json.loads(call(f"/schemas/ids/{schema_id}")["schema"])
    got = fastavro.schemaless_reader(sys.stdin.buffer, writer, SCHEMA)
    if magic != 0 or got != INVOICE or sys.stdin.buffer.read():
        sys.exit(f"read {got} after the byte {magic}, want {INVOICE}")
