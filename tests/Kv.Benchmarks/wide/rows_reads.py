"""Reads of a filled store, and the commands of etcdctl and etcdutl."""

import contextlib
import json
import os
import shutil
from settings import few
from wire import B, N, Watch, get
from messages import K, L, S, b64, key, put, text
from sides import wait_for
from registry import calls, ctl, group, row, web


@group
def reads(s):
    """100,000 keys of 256 bytes, a fifth of them changed once; 100 such keys; and 3,000 keys of 10 KB."""
    s.boot()
    s.old = s.fill(b'/k/', 100_000, per_txn=10)
    s.fill(b'/k/', 20_000, per_txn=10)
    s.fill(b'/s/', 100, per_txn=1)
    s.fill(b'/l/', 3000, 10_000, per_txn=10)
    s.c.call('KV/Put', put(b'/one', text(1_000_000)))


for label, options in [
    ('all', b''),
    ('count', N(9, 1)),
    ('keys', N(8, 1)),
    ('first', N(3, 1)),
    ('last', N(3, 1) + N(5, 2)),
    ('newest', N(3, 1) + N(5, 2) + N(6, 3)),
    ('by-mod', N(5, 2) + N(6, 3)),
    ('by-value', N(5, 1) + N(6, 4)),
    ('filtered', N(10, 11_900)),
]:
    calls(f'range-{label}-100', 'range over 100 keys', 'KV/Range', S + options, 500)
    calls(
        f'range-{label}-100k',
        'range over 100,000 keys',
        'KV/Range',
        K + options,
        20 if label in ('count', 'first') else 2,
    )
calls('range-keys-10kb', 'keys only of 3,000 values of 10 KB', 'KV/Range', L + N(8, 1), 30)
calls('range-keys-sorted-10kb', 'the same, by mod revision', 'KV/Range', L + N(8, 1) + N(5, 1) + N(6, 3), 30)
calls('range-keys-filtered-10kb', 'the same, with a filter', 'KV/Range', L + N(8, 1) + N(10, 2), 30)
calls('range-keys-descend-10kb', 'the same, in descending order', 'KV/Range', L + N(8, 1) + N(5, 2), 30)
calls('range-old-100k', 'range at an old revision', 'KV/Range', lambda s: K + N(4, s.old), 2, least=25e6)
calls('range-old-keys-100k', 'the same, keys only', 'KV/Range', lambda s: K + N(4, s.old) + N(8, 1), 4)


@row('range-pages-100k', '100,000 keys in pages of 500')
def _(s):
    with s.timed():
        s.c.many('KV/Range', (B(1, key(b'/k/', at)) + B(2, b'/k0') + N(3, 500) for at in range(0, 100_000, 500)))


def streamed(name, about, rpc, request, count, least):
    @row(name, f'{count} x {about}')
    def _(s):
        with s.timed():
            for _ in range(count):
                if (size := s.c.stream(rpc, request)) < least:
                    raise NotImplementedError if not size and not s.ours else RuntimeError(f'only {size} bytes')


streamed('stream-100', 'RangeStream of 100 keys', 'KV/RangeStream', S, 300, 25_000)
streamed('stream-100k', 'RangeStream of 100,000 keys', 'KV/RangeStream', K, 2, 25e6)
streamed('stream-keys-100k', 'the same, keys only', 'KV/RangeStream', K + N(8, 1), 4, 1e6)
streamed('snapshot', 'Snapshot of 80 MB', 'Maintenance/Snapshot', b'', 1, 60e6)
calls(
    'txn-128-gets',
    'txn of 128 gets',
    'KV/Txn',
    b''.join(B(2, B(1, B(1, key(b'/k/', i * 701)))) for i in range(128)),
    200,
)
calls(
    'txn-128-compares',
    'txn of 128 compares',
    'KV/Txn',
    b''.join(B(1, N(1, 1) + N(2, 2) + B(3, key(b'/k/', i * 701)) + N(6, 0)) for i in range(128)),
    200,
)
calls(
    'txn-compare-100',
    'compare over 100 keys',
    'KV/Txn',
    B(1, N(1, 1) + N(2, 2) + B(3, b'/s/') + N(6, 0) + B(64, b'/s0')),
    500,
)
calls(
    'txn-compare-100k',
    'compare over 100,000 keys',
    'KV/Txn',
    B(1, N(1, 1) + N(2, 2) + B(3, b'/k/') + N(6, 0) + B(64, b'/k0')),
    3,
)
calls('hashkv', 'HashKV of 80 MB', 'Maintenance/HashKV', b'', 2)
calls('hash', 'Hash of 80 MB', 'Maintenance/Hash', b'', 2)
calls('status', 'Status', 'Maintenance/Status', b'', 1000)
calls('member-list', 'MemberList', 'Cluster/MemberList', N(1, 1), 1000)
calls('alarm-list', 'Alarm (GET)', 'Maintenance/Alarm', b'', 300, writes=True)
for path in 'health', 'readyz', 'version':
    web(f'http-{path}', f'GET /{path}', f'/{path}', None, 500)
web('http-metrics', 'GET /metrics', '/metrics', None, 40)
web('http-metrics-gzip', 'the same with gzip, as Prometheus asks', '/metrics', None, 40, {'Accept-Encoding': 'gzip'})
web('json-get', 'gateway: one key', '/v3/kv/range', {'key': b64(key(b'/s/', 1))}, 500)
web('json-get-1mb', 'gateway: a value of 1 MB', '/v3/kv/range', {'key': b64(b'/one')}, 20)
web('json-range-100', 'gateway: 100 keys', '/v3/kv/range', {'key': b64(b'/s/'), 'range_end': b64(b'/s0')}, 100)
web('json-range-100k', 'gateway: 100,000 keys', '/v3/kv/range', {'key': b64(b'/k/'), 'range_end': b64(b'/k0')}, 1)


@row('json-watch-history', 'gateway: a watcher reads 20,000 old events')
def _(s):
    request = {'create_request': {'key': b64(b'/k/'), 'range_end': b64(b'/k0'), 'start_revision': s.old + 1}}
    with contextlib.closing(s.http()) as connection, s.timed():
        connection.request('POST', '/v3/watch', json.dumps(request).encode())
        answer, seen = connection.getresponse(), 0
        while seen < 20_000:
            seen += (answer.readline() or 1 / 0).count(b'"kv"')


def history(name, about, watchers, events):
    @row(name, about)
    def _(s):
        watch = Watch(s.c)
        with s.timed():
            for request in watchers(s):
                watch.create(request)
            watch.until(events)
        s.c.cancel(watch.id)


history('watch-history-120k', 'a watcher reads 120,000 old events', lambda s: [K + N(3, 1)], 120_000)
history('watch-history-prev', '20,000 old events with prev_kv', lambda s: [K + N(3, s.old + 1) + N(6, 1)], 40_000)
history(
    'watch-history-one', 'a watcher of one key starts at revision 1', lambda s: [B(1, key(b'/k/', 99_999)) + N(3, 1)], 1
)
history(
    'watch-history-many',
    '5,000 watchers of one key each start at revision 1',
    lambda s: [B(1, key(b'/k/', 20_000 + i * 16)) + N(3, 1) for i in range(5000)],
    5000,
)

ctl('ctl-version', 'etcdctl version', 'version', times=5)
ctl('ctl-get', 'get of one key', 'get', '/s/0000001', times=5)
ctl('ctl-health', 'endpoint health', 'endpoint', 'health', times=5)
ctl('ctl-status', 'endpoint status -w table', 'endpoint', 'status', '-w', 'table', times=5)
for form in 'simple', 'json', 'fields', 'protobuf':
    ctl(f'ctl-get-{form}-100k', f'get of 100,000 keys, -w {form}', 'get', '--prefix', '/k/', '-w', form)
ctl('ctl-get-keys-100k', 'the same, --keys-only', 'get', '--prefix', '/k/', '--keys-only')
ctl('ctl-get-hex-10k', 'get of 10,000 keys, --hex', 'get', '--prefix', '/k/000', '--hex')
ctl('ctl-get-simple-10kb', 'get of 3,000 values of 10 KB', 'get', '--prefix', '/l/')
ctl('ctl-get-json-10kb', 'the same, -w json', 'get', '--prefix', '/l/', '-w', 'json')

for form in 'simple', 'json':

    @row(f'ctl-watch-{form}', f'watch prints 120,000 old events, -w {form}')
    def _(s, form=form):
        process = s.spawn('etcdctl', 'watch', '--prefix', '/k/', '--rev=1', '-w', form)
        s.printed(b'PUT\n' if form == 'simple' else b'"kv"', 120_000)
        s.finish(process, interrupt=True)


@row('ctl-snapshot-save', 'snapshot save of 80 MB')
def save(s):
    s.tool('etcdctl', 'snapshot', 'save', f'{s.dir}/saved.db')


def offline(size, once=False):
    def saved(s):
        if not os.path.exists(f'{s.dir}/saved.db'):
            save(s)
        return f'{s.dir}/saved.db'

    def restore(s):
        shutil.rmtree(f'{s.dir}/restored', ignore_errors=True)
        s.tool('etcdutl', 'snapshot', 'restore', saved(s), f'--data-dir={s.dir}/restored')

    def hashkv(s):
        restore(s)
        if not s.ours and s.is_old:
            raise NotImplementedError
        s.tool('etcdutl', 'hashkv', f'{s.dir}/restored/member/snap/db')

    row(f'utl-status-{size}', 'snapshot status', once)(lambda s: s.tool('etcdutl', 'snapshot', 'status', saved(s)))
    row(f'utl-restore-{size}', 'snapshot restore', once)(restore)
    row(f'utl-hashkv-{size}', 'hashkv', once)(hashkv)
    row(f'utl-defrag-{size}', 'defrag', once)(
        lambda s: (restore(s), s.tool('etcdutl', 'defrag', f'--data-dir={s.dir}/restored'))
    )


offline('80mb')


@group
def empty(s):
    s.boot()
    s.fill(b'/s/', 100)


offline('tiny')
ctl('ctl-put', 'put', 'put', '/x', 'y', times=5)
ctl('ctl-put-1mb', 'put of 1 MB from the input', 'put', '/x', stdin=text(1_000_000), times=3)
ctl(
    'ctl-txn-128',
    'txn of 128 puts of 4 KB',
    'txn',
    times=3,
    stdin=b'\n' + b''.join(b'put /t/%d %s\n' % (i, b'v' * 4000) for i in range(128)) + b'\n\n',
)
ctl('ctl-lock', 'lock NAME true', 'lock', '/lock', shutil.which('true'), times=5)


@row('ctl-elect', 'elect, until elected')
def _(s):
    process = s.spawn('etcdctl', 'elect', f'/elect{s.fresh()}', 'proposal')
    s.printed(b'proposal', 1)
    s.finish(process, interrupt=True)


@row('ctl-watch-live', 'watch prints 2,000 events that come one by one')
def _(s):
    process = s.spawn('etcdctl', 'watch', '--prefix', '/w/', f'--rev={s.revision() + 1}')
    s.c.call('KV/Put', put(b'/w/', b'v'))
    s.printed(b'PUT\n', 1)
    s.c.many('KV/Put', [put(b'/w/', text(256))] * few(2000))
    s.printed(b'PUT\n', few(2000) + 1)
    s.finish(process, interrupt=True)


@row('ctl-mirror', 'make-mirror copies 2,000 keys')
def _(s):
    s.fill(b'/m/', few(2000))
    target = b'/copy%d/' % s.fresh()
    process = s.spawn('etcdctl', 'make-mirror', '--prefix=/m/', f'--dest-prefix={target.decode()}', f'{s.host(0)}:2379')
    wait_for(lambda: get(s.c.call('KV/Range', B(1, key(target, few(2000) - 1))), 4), 0.05)
    s.finish(process, interrupt=True)


@row('ctl-check-perf', 'the first 5,000 writes of check perf --load=m', once=True)
def _(s):
    before, process = s.revision(), s.spawn('etcdctl', 'check', 'perf', '--load=m')
    wait_for(lambda: s.revision() >= before + few(5000), 0.05)
    s.finish(process, interrupt=True)


@row('ctl-del-prev', 'del --prefix --prev-kv of 20,000 keys')
def _(s):
    s.fill(b'/d/', few(20_000))
    s.tool('etcdctl', 'del', '--prefix', '/d/', '--prev-kv')
