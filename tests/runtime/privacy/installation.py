"""A store on either engine, a Redis and nodes, and a search of all they keep that shares no code with the product."""

import contextlib
import functools
import glob
import ipaddress
import json
import os
import re
import shutil
import sqlite3
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path

from running_node import Node, arguments_of, eventually, run

sys.path.append(str(Path(__file__).resolve().parents[2] / 'support'))
from free_port import free_port  # noqa: E402


def pattern_of(subject):
    forms = [subject.encode()]
    with contextlib.suppress(ValueError):
        address = ipaddress.ip_address(subject)
        forms += [address.exploded.encode(), address.packed]
    plain = [re.escape(form) + rb'(?!\d)' * (form.isascii() and b'.' in form) for form in forms]
    return re.compile(b'|'.join(plain + [form.hex().encode() + rb'(?!3\d)' for form in forms]), re.I)


class Installation(contextlib.ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder, self.nodes, self.postgresql = folder, [], None
        self.settings = {'store.file': 'store.sqlite', 'store.timeout': '30s', 'cache.redis_port': free_port(),
                         'cache.redis_timeout': '5s', 'tracing.sampler': 'all', 'alerts.interval': '300ms'}

    def start_postgresql(self):
        tools, options = max(glob.glob('/usr/lib/postgresql/*/bin')), {'cwd': self.folder}
        if os.getuid() == 0:  # PostgreSQL does not run as root.
            shutil.chown(self.folder, 'nobody')
            options['user'] = 'nobody'
        call = functools.partial(subprocess.check_output, **options)
        call([f'{tools}/initdb', '--no-sync', '--no-locale', '-E', 'UTF8', '--auth=trust', '-U', 'troupe', 'data'])
        call([f'{tools}/pg_ctl', '-D', 'data', '-l', 'log', '-o', f"-F -h '' -k {self.folder}", 'start'])
        self.callback(call, [f'{tools}/pg_ctl', '-D', 'data', '-m', 'immediate', 'stop'])
        self.postgresql = self.settings['store.postgresql'] = f'user=troupe dbname=postgres host={self.folder}'

    def start_redis(self):
        self.redis = self.enter_context(subprocess.Popen(
            ['redis-server', '--bind', '127.0.0.1', '--port', str(self.settings['cache.redis_port']), '--save', '',
             '--rdbcompression', 'no'], cwd=self.folder, stdout=subprocess.DEVNULL))
        self.callback(self.redis.kill)
        eventually(lambda: self.ask_redis('ping') == b'PONG\n')

    def ask_redis(self, *words):
        return subprocess.run(['redis-cli', '-p', str(self.settings['cache.redis_port']), *words],
                              capture_output=True).stdout

    def node(self, name, settings=()):
        self.nodes.append(self.enter_context(Node(self.folder, {**self.settings, 'node.name': name, **dict(settings)})))
        return self.nodes[-1]

    def run(self, *words, code=0):
        done = run(self.folder, *map(str, words), *([] if '--node' in words else arguments_of(self.settings)))
        assert done.returncode == code, done
        return done.stdout if code < 2 else done.stderr

    def warnings(self, *words):
        done = run(self.folder, *words, *arguments_of(self.settings))
        assert done.returncode == 0, done
        return ''.join(line for line in done.stderr.splitlines(True) if not line.startswith('working on '))

    def actions(self):
        return self.sql('SELECT action FROM troupe_audit ORDER BY sequence')

    def privacy(self, *words, code=0):
        return json.loads(self.run('privacy', *words, '--json', code=code))

    def sql(self, statement):
        """Returns the rows as lines."""
        if self.postgresql:
            return subprocess.check_output(['psql', '-XqAtc', statement, self.postgresql], text=True).splitlines()
        with contextlib.closing(sqlite3.connect(self.folder / 'store.sqlite', 30, isolation_level=None)) as database:
            return ['|'.join(map(str, row)) for row in database.execute(statement)]

    def write_lock(self):
        database = sqlite3.connect(self.folder / 'store.sqlite', 30)
        database.execute('BEGIN IMMEDIATE')
        return contextlib.closing(database)

    def wait_for_nodes(self, count):
        self.privacy('list')
        eventually(lambda: len(self.sql('SELECT id FROM privacy_nodes WHERE stopped = 0')) == count)

    def get(self, node, path, tls=None):
        token = (self.folder / 'troupe/token').read_text().strip()
        request = urllib.request.Request(node.url + path, headers={'Authorization': f'Bearer {token}'})
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
        try:
            return opener.open(request, timeout=60).read()
        except urllib.error.HTTPError as response:
            return response.read()

    def contents(self, queries):
        if self.postgresql:
            yield 'database', subprocess.check_output(['pg_dump', self.postgresql])
        for file in [*self.folder.glob('store.sqlite*'), *self.folder.glob('*.cache')]:
            yield file.name if file.suffix == '.cache' else 'database', file.read_bytes()
        assert self.ask_redis('save') == b'OK\n'
        yield 'redis', (self.folder / 'dump.rdb').read_bytes()
        (self.folder / 'dump.rdb').unlink()
        for node in self.nodes:
            if node.process.poll() is None:
                paths = json.loads(self.get(node, '/openapi.json'))['paths']
                for path in [*(path for path in paths if 'get' in paths[path]), *queries]:
                    yield path.split('?')[0], self.get(node, path)

    def places(self, subject, *queries):
        """Where the subject is found: in the database's files or dump, the caches, and each route of each node."""
        return {name for name, content in self.contents(queries) if pattern_of(subject).search(content)}


def installed(test):
    """The test gets an installation on SQLite, or on PostgreSQL if its name says so."""
    @functools.wraps(test)
    def wrapper(folder):
        with Installation(folder) as site:
            site.start_redis()
            if 'postgresql' in test.__name__:
                site.start_postgresql()
            test(site)
    return wrapper
