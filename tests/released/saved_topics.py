"""Saves the records and the commit of a mock cluster of Kafka as JSON values, and gives them to another one."""
import contextlib
import ctypes
from ctypes import POINTER, c_int64, c_size_t, c_void_p

from mock_cluster import Handle, MockCluster, Position, call, succeed

INPUT, ALERTS, DEAD_LETTERS = TOPICS = "flows", "troupe-alerts", "troupe-dead-letters"
END, TOPIC, VALUE, KEY, FLAGS, TIMESTAMP, HEADER = 0, 1, 4, 5, 7, 8, 9  # rd_kafka_vtype_t
COPY = 2
RECORD_TIME_MS = 1_700_000_000_000  # It is a part of the id of a dead letter, so it is the same in each run.


class Commit(Position):
    _fields_ = [("metadata", c_void_p), ("metadata_size", c_size_t)]


@contextlib.contextmanager
def commit_of_input():
    """Yields a list of librdkafka and its only entry."""
    entries = call("topic_partition_list_new", 1, returns=Handle)
    try:
        yield entries, call("topic_partition_list_add", entries, INPUT, 0, returns=POINTER(Commit)).contents
    finally:
        call("topic_partition_list_destroy", entries)


class Topics(MockCluster):
    def __init__(self):
        super().__init__(dict.fromkeys(TOPICS, 1), brokers=1)

    def node_arguments(self):
        settings = self.settings() | {"detection.topic": INPUT, "detection.replay": "1m"}
        return [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]

    def append(self, topic, records):
        def sized(text):
            return text, c_size_t(len(text.encode()))

        for key, value, headers in records:
            fields = [field for name, text in headers.items() for field in (HEADER, name, *sized(text))]
            succeed("producev", self.producer, TOPIC, topic, KEY, *sized(key), VALUE, *sized(value), FLAGS, COPY,
                    TIMESTAMP, c_int64(RECORD_TIME_MS), *fields, END)
        succeed("flush", self.producer, 60_000)

    def commit(self):
        with commit_of_input() as (entries, entry):
            succeed("committed", self.consumer, entries, 60_000)
            return {"offset": entry.offset, "metadata": ctypes.string_at(entry.metadata, entry.metadata_size).decode()}

    def save(self):
        return {topic: [[key.decode(), value.decode(), headers] for key, value, headers in self.records(topic)]
                for topic in TOPICS} | {"commit": self.commit()}

    def restore(self, saved):
        for topic in TOPICS:
            self.append(topic, saved[topic])
        duplicate = ctypes.CDLL(None).strdup  # The list frees the metadata.
        duplicate.restype = c_void_p
        metadata = saved["commit"]["metadata"].encode()
        with commit_of_input() as (entries, entry):
            entry.offset, entry.metadata, entry.metadata_size = saved["commit"]["offset"], duplicate(metadata), len(metadata)
            succeed("commit", self.consumer, entries, 0)
