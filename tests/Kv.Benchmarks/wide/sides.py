"""Starts the members and the tools of one program, and measures them."""

import contextlib
import http.client
import os
import shutil
import signal
import statistics
import subprocess
import sys
import threading
import time
from settings import ENV, FIRST, NET, PATIENCE, PERF, now
from wire import B, Grpc, get
from messages import key, put, text, txn


def cpu_of(process):
    return time.clock_gettime((~process.pid << 3) | 2)


def anonymous_mb(process):
    with contextlib.suppress(OSError), open(f'/proc/{process.pid}/status') as status:
        return next((int(line.split()[1]) / 1024 for line in status if line.startswith('RssAnon')), 0)
    return 0


# A child inherits its parent's peak memory, so a small process starts the tools and reports what they have used.
LAUNCHER = """
import os, signal, sys
if not (child := os.fork()):
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    os.execv(sys.argv[2], sys.argv[2:])
for each in signal.SIGINT, signal.SIGTERM:
    signal.signal(each, lambda *_: os.kill(child, signal.SIGINT))
import time; began = time.monotonic()
_, status, used = os.wait4(child, 0)
cpu = used.ru_utime + used.ru_stime
open(sys.argv[1], "w").write(f"{status} {cpu} {used.ru_maxrss / 1024} {time.monotonic() - began}")
"""


class Side:
    def __init__(self, name, work):
        self.ours, self.dir = name == 'ours', f'{work}/{name}'
        self.members, self.tools, self.clients, self.serial, self.row = {}, [], [], 0, ''

    def host(self, i):
        return f'{NET}.{FIRST + (0 if self.ours else 10) + i}'

    def peer(self, i):
        return f'http://{self.host(i)}:2380'

    def program(self, name):
        if self.ours:
            return [os.environ['KV_NODE']] + ([] if name == 'etcd' else [name])
        return [f'{os.environ["ETCD"]}/{name}']

    def fresh(self):
        self.serial += 1
        return self.serial

    def launch(self, i, cluster, *flags, scheme='http'):
        url = f'{scheme}://{self.host(i)}:2379'
        with open(f'{self.dir}/m{i}.log', 'a') as log:
            self.members[i] = subprocess.Popen(
                self.program('etcd')
                + [
                    f'--name=m{i}',
                    f'--data-dir={self.dir}/m{i}',
                    f'--listen-client-urls={url}',
                    f'--advertise-client-urls={url}',
                    f'--listen-client-http-urls={scheme}://{self.host(i)}:2381',
                    f'--listen-peer-urls={self.peer(i)}',
                    f'--initial-advertise-peer-urls={self.peer(i)}',
                    '--initial-cluster=' + ','.join(f'm{j}={self.peer(j)}' for j in cluster),
                    '--log-level=error',
                    *flags,
                ],
                env=ENV,
                stdout=log,
                stderr=log,
            )

    def ready(self, i=0, tls=None, request=B(1, b'x')):
        limit = now() + PATIENCE
        while True:
            try:
                client = Grpc(self.host(i), tls)
                self.clients.append(client)
                client.call('KV/Range', request)
                return client
            except (OSError, RuntimeError):
                if now() > limit or self.members[i].poll() is not None:
                    raise RuntimeError('no member: ' + open(f'{self.dir}/m{i}.log').read()[-400:])
                time.sleep(0.02)

    def boot(self, *flags, count=1):
        for i in range(count):
            self.launch(i, range(count), *flags)
        self.all = [self.ready(i) for i in range(count)]
        self.c = self.all[0]

    def connect(self, **options):
        self.clients.append(Grpc(self.host(0), **options))
        return self.clients[-1]

    def http(self):
        return http.client.HTTPConnection(self.host(0), 2381, timeout=PATIENCE)

    def fill(self, prefix, count, size=256, per_txn=100, lease=0, client=None):
        value = text(size - 8)
        return get(
            (client or self.c).many(
                'KV/Txn',
                (
                    txn(
                        put(key(prefix, i), b'%08x' % (i * 2654435761 % 2**32) + value, lease)
                        for i in range(at, min(count, at + per_txn))
                    )
                    for at in range(0, count, per_txn)
                ),
                16,
            ),
            1,
            3,
        )

    def revision(self):
        return get(self.c.call('KV/Range', B(1, b'x')), 1, 3)

    def stop(self, i, how=signal.SIGKILL):
        process = self.members.pop(i)
        process.send_signal(how)
        process.wait(PATIENCE)

    def clear(self):
        for process in self.tools:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        for i in list(self.members):
            self.stop(i)
        for client in self.clients:
            client.sock.close()
        self.tools, self.clients, self.made = [], [], {}
        shutil.rmtree(self.dir, ignore_errors=True)
        os.makedirs(self.dir)

    def cpu(self):
        return sum(map(cpu_of, self.members.values()))

    def settle(self, least):
        time.sleep(least)
        for _ in range(100):
            before = self.cpu()
            time.sleep(0.03)
            if self.cpu() - before < 0.0012 * len(self.members):
                return

    @contextlib.contextmanager
    def timed(self, writes=False):
        self.settle(0.11 if writes else 0)
        profiler, peak, over = None, [0], threading.Event()
        if PERF and self.ours and self.members:
            profiler = subprocess.Popen(self.perf() + ['-p', ','.join(str(p.pid) for p in self.members.values())])
            time.sleep(2)

        def sample():
            while True:
                peak[0] = max(peak[0], sum(map(anonymous_mb, list(self.members.values()))))
                if over.wait(0.02):
                    return

        sampler = threading.Thread(target=sample, daemon=True)
        sampler.start()
        cpu, began = self.cpu(), now()
        try:
            yield
            wall = now() - began
            self.settle(0.11 if writes else 0)  # both programs commit their file every 100 ms
            self.result = [self.cpu() - cpu, wall, max(peak[0], sum(map(anonymous_mb, self.members.values())))]
        finally:
            over.set()
            if profiler:
                profiler.send_signal(signal.SIGINT)
                profiler.wait()

    def perf(self):
        return [
            shutil.which('perf'),
            'record',
            '-q',
            '-N',
            '-B',
            '--no-bpf-event',
            '-g',
            '-F',
            '1999',
            '-e',
            'cpu-clock',
            '-o',
            f'{PERF}/{self.row}.data',
        ]

    def spawn(self, tool, *words, stdin=subprocess.DEVNULL):
        command = self.program(tool) + list(words)
        if tool == 'etcdctl':
            command.insert(len(self.program(tool)), f'--endpoints={self.host(0)}:2379')
            command.insert(len(self.program(tool)), '--command-timeout=170s')
            command.insert(len(self.program(tool)), '--dial-timeout=30s')
        if PERF and self.ours:
            command = self.perf() + ['--'] + command
        with open(f'{self.dir}/out', 'w') as out, open(f'{self.dir}/err', 'w') as err:
            self.tools.append(
                subprocess.Popen(
                    [sys.executable, '-SE', '-c', LAUNCHER, f'{self.dir}/used'] + command,
                    env=ENV,
                    stdin=stdin,
                    stdout=out,
                    stderr=err,
                    preexec_fn=os.setpgrp,
                )
            )
        return self.tools[-1]

    def finish(self, process, interrupt=False):
        if interrupt:
            process.send_signal(signal.SIGINT)
        process.wait(PATIENCE)
        status, cpu, mb, wall = map(float, open(f'{self.dir}/used').read().split())
        if status and not interrupt:
            raise RuntimeError(open(f'{self.dir}/err').read()[-300:] + open(f'{self.dir}/out').read(300))
        self.result = [cpu, wall, mb]

    def tool(self, tool, *words, times=1, stdin=b''):
        open(f'{self.dir}/in', 'wb').write(stdin)
        results = []
        for _ in range(times):
            with open(f'{self.dir}/in') as source:
                self.finish(self.spawn(tool, *words, stdin=source))
            results.append(self.result)
        self.result = [statistics.median(column) for column in zip(*results)]

    def printed(self, mark, count):
        """Waits until the running tool has printed the mark that often."""
        with open(f'{self.dir}/out', 'rb') as out:
            seen, rest = 0, b''

            def enough():
                nonlocal seen, rest
                rest += out.read()
                seen, rest = seen + rest.count(mark), rest[len(rest) - len(mark) + 1 :]
                return seen >= count

            wait_for(enough)


def wait_for(condition, pause=0.02):
    limit = now() + PATIENCE
    while not condition():
        if now() > limit:
            raise TimeoutError('waited too long')
        time.sleep(pause)
