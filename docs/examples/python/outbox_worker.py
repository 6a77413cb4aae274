#!/usr/bin/env python3
"""Stores each line of its input as an order in a SQLite database, then publishes the outbox to the topic "orders".

  outbox_worker.py NODE[,NODE...] DATABASE
"""

import sqlite3
import sys

import jangada

SCHEMA = """
CREATE TABLE IF NOT EXISTS orders (customer TEXT, item TEXT);
CREATE TABLE IF NOT EXISTS outbox (id INTEGER PRIMARY KEY AUTOINCREMENT, key TEXT, value TEXT);
"""


def place_order(database: sqlite3.Connection, customer: str, item: str) -> None:
    with database:  # one transaction: both rows or neither
        database.execute("INSERT INTO orders VALUES (?, ?)", (customer, item))
        database.execute("INSERT INTO outbox (key, value) VALUES (?, ?)", (customer, item))


def relay(database: sqlite3.Connection, client: jangada.Client) -> None:
    while row := database.execute("SELECT id, key, value FROM outbox ORDER BY id LIMIT 1").fetchone():
        event_id, key, value = row
        client.produce("orders", value, key=key, headers={"event-id": str(event_id)})
        with database:  # only after the acknowledgement
            database.execute("DELETE FROM outbox WHERE id = ?", (event_id,))


def main(nodes: str, path: str) -> None:
    database = sqlite3.connect(path)
    database.executescript(SCHEMA)
    for line in sys.stdin:
        customer, _, item = line.strip().partition(" ")
        place_order(database, customer, item)
    with jangada.Client(nodes) as client:
        relay(database, client)


if __name__ == "__main__":
    main(*sys.argv[1:])
