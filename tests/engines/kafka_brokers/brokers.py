"""Three brokers of Apache Kafka on loopback, each also a controller. KAFKA_JARS is the folder with their jars."""

import base64
import os
import socket
import subprocess
import sys
from ctypes import POINTER, Structure, byref, c_char_p, c_int, c_int32, c_size_t, c_void_p
from pathlib import Path

from mock_cluster import Clients, Handle, call, succeed
from running_node import eventually

sys.path.append(str(Path(__file__).resolve().parents[2] / 'support'))
from free_port import free_port  # noqa: E402

JAVA = ['setpriv', '--pdeathsig', 'KILL', 'java', '-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC',
        '-Djava.net.preferIPv4Stack=true', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
        '-cp', os.environ['KAFKA_JARS'] + '/*']
PROTOCOLS = {'OPEN': 'PLAINTEXT', 'TLS': 'SSL', 'LOGIN': 'SASL_SSL', 'CONTROLLER': 'PLAINTEXT'}  # by listener
USER, PASSWORD = 'ada', 'open-sesame'
MECHANISMS = 'SCRAM-SHA-256', 'SCRAM-SHA-512'
SETTINGS = f'''
process.roles=broker,controller
controller.listener.names=CONTROLLER
inter.broker.listener.name=OPEN
listener.security.protocol.map={','.join(f'{name}:{protocol}' for name, protocol in PROTOCOLS.items())}
auto.create.topics.enable=false
min.insync.replicas=2
offsets.topic.num.partitions=3
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
broker.heartbeat.interval.ms=1000
broker.session.timeout.ms=5000
auto.leader.rebalance.enable=true
leader.imbalance.check.interval.seconds=5
num.network.threads=1
num.io.threads=2
background.threads=2
log.cleaner.dedupe.buffer.size=2000000
log.cleaner.backoff.ms=1000
log.initial.task.delay.ms=1000
log.retention.check.interval.ms=1000
log.index.size.max.bytes=100000
ssl.keystore.type=PEM
ssl.keystore.location=tls.pem
ssl.truststore.type=PEM
ssl.truststore.location=tls.crt
ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,{','.join(MECHANISMS)}
listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
    user_{USER}="{PASSWORD}";
''' + ''.join(f'listener.name.login.{name.lower()}.sasl.jaas.config='
              'org.apache.kafka.common.security.scram.ScramLoginModule required;\n' for name in MECHANISMS)


class PartitionMetadata(Structure):
    _fields_ = [('id', c_int32), ('error', c_int), ('leader', c_int32), ('replica_count', c_int), ('replicas', c_void_p),
                ('in_sync_count', c_int), ('in_sync', c_void_p)]


class TopicMetadata(Structure):
    _fields_ = [('name', c_char_p), ('count', c_int), ('partitions', POINTER(PartitionMetadata)), ('error', c_int)]


class Metadata(Structure):
    _fields_ = [('broker_count', c_int), ('brokers', c_void_p), ('count', c_int), ('topics', POINTER(TopicMetadata))]


class Brokers(Clients):
    """`folder` gets their data and logs, and tls.crt and tls.key, which serve brokers and clients alike."""

    def __init__(self, folder):
        self.folder, self.brokers, self.processes = folder, range(3), {}
        self.listeners = {name: [f'127.0.0.1:{free_port()}' for _ in self.brokers] for name in PROTOCOLS}
        self.run('openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', 'tls.key', '-out', 'tls.crt',
                 '-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1,DNS:localhost')
        (folder / 'tls.pem').write_text((folder / 'tls.key').read_text() + (folder / 'tls.crt').read_text())
        cluster = base64.urlsafe_b64encode(b'troupe-test-1234').decode().rstrip('=')
        users = [f'--add-scram={name}=[name={USER},password={PASSWORD}]' for name in MECHANISMS]
        for broker in self.brokers:
            self.configure(broker)
            self.run(*JAVA, 'kafka.tools.StorageTool', 'format', '-t', cluster, '-c', f'{broker}.properties', *users)
        for broker in self.brokers:
            self.start(broker)
        super().__init__(self.addresses('OPEN'), {})
        for broker in self.brokers:
            self.wait_for(broker)

    def __exit__(self, failure, *_):
        for broker in self.brokers:
            self.kill(broker)
            if failure:
                print(*(self.folder / f'{broker}.log').read_text().splitlines()[-5:], sep='\n')

    def run(self, *command):
        result = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=300, check=False)
        assert result.returncode == 0, result

    def configure(self, broker):
        own = ','.join(f'{name}://{addresses[broker]}' for name, addresses in self.listeners.items())
        voters = ','.join(f'{number}@{address}' for number, address in enumerate(self.listeners['CONTROLLER']))
        (self.folder / f'{broker}.properties').write_text(
            f'{SETTINGS}node.id={broker}\nlog.dirs={self.folder}/{broker}\nlisteners={own}\n'
            f'controller.quorum.voters={voters}\n')

    def addresses(self, listener):
        return ','.join(self.listeners[listener])

    def start(self, broker):
        with open(self.folder / f'{broker}.log', 'a') as log:
            self.processes[broker] = subprocess.Popen([*JAVA, 'kafka.Kafka', f'{broker}.properties'], cwd=self.folder,
                                                      stdout=log, stderr=log)

    def listens(self, broker):
        """A broker opens its ports when it has joined the cluster."""
        assert self.processes[broker].poll() is None, (self.folder / f'{broker}.log').read_text()[-3000:]
        host, port = self.listeners['OPEN'][broker].split(':')
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) == 0

    def wait_for(self, broker):
        eventually(lambda: self.listens(broker), 300)

    def is_whole(self):
        """Whether all replicas of all partitions are in sync."""
        response = POINTER(Metadata)()
        if not all(map(self.listens, self.brokers)) or call('metadata', self.producer, 1, None, byref(response), 5000):
            return False
        topics = response.contents.topics[:response.contents.count]
        counts = {partition.in_sync_count for topic in topics for partition in topic.partitions[:topic.count]}
        call('metadata_destroy', response)
        return counts == {len(self.brokers)}

    def kill(self, broker):
        self.processes[broker].kill()
        self.processes[broker].wait()

    def administer(self, request, entry):
        queue = call('queue_new', self.producer, returns=Handle)
        call(request, self.producer, byref(entry), c_size_t(1), None, queue)
        event = call('queue_poll', queue, 120_000, returns=Handle)
        succeed('event_error', event)
        call('event_destroy', event)
        call('queue_destroy', queue)

    def create(self, name, partitions=1, **settings):
        """In the names of the settings, _ stands for a dot."""
        topic = call('NewTopic_new', name, partitions, len(self.brokers), None, c_size_t(0), returns=Handle)
        for key, value in settings.items():
            succeed('NewTopic_set_config', topic, key.replace('_', '.'), str(value))
        self.administer('CreateTopics', topic)
        self.partitions[name] = partitions
        # A client that asks a broker too early remembers that there is no such topic.
        eventually(lambda: len(list(self.folder.glob(f'*/{name}-[0-9]*'))) == partitions * len(self.brokers))
        eventually(lambda: self.is_whole() and all(self.offsets(name, partition) for partition in range(partitions)))

    def delete(self, name):
        self.administer('DeleteTopics', call('DeleteTopic_new', name, returns=Handle))
