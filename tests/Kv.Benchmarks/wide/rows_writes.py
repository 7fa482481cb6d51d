"""Writes, watches, locks and leases."""

import json
from settings import few
from wire import B, N, Watch, get
from messages import K, b64, expect, key, put, span, text, txn
from registry import calls, group, row, web


@group
def writes(s):
    s.boot()


web('json-put', 'gateway: put', '/v3/kv/put', {'key': b64(b'/j'), 'value': b64(text(256))}, 400, writes=True)
web(
    'json-put-1mb',
    'gateway: put of 1 MB',
    '/v3/kv/put',
    {'key': b64(b'/j'), 'value': b64(text(1_000_000))},
    8,
    writes=True,
)
web(
    'json-txn-128',
    'gateway: txn of 128 puts',
    '/v3/kv/txn',
    {'success': [{'request_put': {'key': b64(key(b'/j/', i)), 'value': b64(text(256))}} for i in range(128)]},
    40,
    writes=True,
)
calls(
    'txn-128-puts',
    'txn of 128 puts',
    'KV/Txn',
    txn(put(key(b'/t/', i), text(256)) for i in range(128)),
    100,
    writes=True,
)
calls(
    'txn-nested',
    'txn of 10 txns of 10 puts',
    'KV/Txn',
    b''.join(B(2, B(4, txn(put(key(b'/n/', i * 10 + j), b'v') for j in range(10)))) for i in range(10)),
    100,
    writes=True,
)
calls('put-prev', 'put with prev_kv', 'KV/Put', put(b'/p', text(256)) + N(4, 1), 500, writes=True)


@row('delete-one', '500 x delete of one key')
def _(s):
    s.fill(b'/d/', 500)
    with s.timed(True):
        s.c.many('KV/DeleteRange', (B(1, key(b'/d/', i)) for i in range(500)))


for label, previous, watched in ('100k', 0, 0), ('prev-100k', 1, 0), ('watched-100k', 0, 1):

    @row(f'delete-{label}', 'one delete of 100,000 keys', once=True)
    def _(s, previous=previous, watched=watched):
        prefix = b'/d%d/' % s.fresh()
        s.fill(prefix, few(100_000), 32)
        watch = Watch(s.c, prefix)
        watch.ask([B(1, span(prefix) + N(6, 1))] * watched)
        with s.timed(True):
            expect(get(s.c.call('KV/DeleteRange', span(prefix) + N(3, previous)), 2), few(100_000))
            watch.until(2 * few(100_000) * watched)
        s.c.cancel(watch.id)


@group
def watches(s):
    s.boot()


def keyed(i):
    return B(1, B(1, key(b'/k/', i)) + N(7, i + 1))


def ranged(i):
    return B(1, span(key(b'/k/', i) + b'/') + N(7, i + 1))


for label, make in ('keys', keyed), ('ranges', ranged):

    @row(f'watch-create-{label}', f'create and cancel 10,000 watchers of {label} on one stream')
    def _(s, make=make):
        watch = Watch(s.c)
        with s.timed():
            watch.ask([make(i) for i in range(10_000)])
            watch.ask([B(2, N(1, i + 1)) for i in range(10_000)])
        s.c.cancel(watch.id)


@row('watch-create-single', '1,000 x open a stream, create a watcher and close it')
def _(s):
    with s.timed():
        for i in range(1000):
            watch = Watch(s.c)
            watch.ask([keyed(i)])
            s.c.cancel(watch.id)


@row('watch-create-streams', 'open and close 5,000 streams with a watcher each, on 10 connections')
def _(s):
    clients = [s.connect() for _ in range(10)]
    with s.timed():
        for client in clients:
            all = [Watch(client) for _ in range(500)]
            for i, watch in enumerate(all):
                client.send(watch.id, keyed(i))
            client.until(lambda: not any(not watch.responses for watch in all))
        for client in clients:
            client.sock.close()


for count in 1, 10_000:

    @row(f'watch-progress-{count}', f'500 progress requests on a stream with {count} watchers')
    def _(s, count=count):
        watch = Watch(s.c)
        watch.ask([keyed(i) for i in range(count)])
        with s.timed():
            for _ in range(500):
                watch.ask([B(3, b'')])
        s.c.cancel(watch.id)


@row('watch-prev-live', '2,000 puts of 10 KB, watched with prev_kv')
def _(s):
    s.c.call('KV/Put', put(b'/k/p', b''))
    watch = Watch(s.c)
    watch.ask([B(1, K + N(6, 1))])
    with s.timed(True):
        s.c.many('KV/Put', [put(b'/k/p', text(10_000))] * 2000, 16)
        watch.until(4000)
    s.c.cancel(watch.id)


@row('watch-fanout', '20 puts for 5,000 watchers of one key on one stream')
def _(s):
    watch = Watch(s.c)
    watch.ask([B(1, B(1, b'/k/f'))] * 5000)
    with s.timed(True):
        for i in range(20):
            s.c.call('KV/Put', put(b'/k/f', text(256)))
            watch.until(5000 * (i + 1))
    s.c.cancel(watch.id)


@row('json-watch-live', 'gateway: 100 puts for 50 watchers')
def _(s):
    connections, answers = [s.http() for _ in range(50)], []
    for connection in connections:
        connection.request('POST', '/v3/watch', json.dumps({'create_request': {'key': b64(b'/k/j')}}).encode())
        answers.append(connection.getresponse())
        answers[-1].readline()
    with s.timed(True):
        for _ in range(100):
            s.c.call('KV/Put', put(b'/k/j', text(256)))
            for answer in answers:
                expect(answer.readline().count(b'"kv"'), 1)
    for connection in connections:
        connection.close()


def grant(s, count, ttl=3600):
    ids = range(s.fresh() << 24, (s.serial << 24) + count)
    s.c.many('Lease/LeaseGrant', (N(1, ttl) + N(2, id) for id in ids), 200)
    return ids


def contend(name, about, enter, leave, callers, turns):
    @row(name, f'{callers} callers take {about}, {turns} times each')
    def _(s):
        left, ids = [callers], grant(s, callers)

        def turn(id, rest):
            if rest == 0:
                left[0] -= 1
                return
            s.c.start(
                enter,
                B(1, name.encode()) + N(2, id),
                lambda held: s.c.start(leave, B(1, get(held, 2)), lambda _: turn(id, rest - 1)),
            )

        with s.timed(True):
            for id in ids:
                turn(id, turns)
            s.c.until(lambda: left[0] == 0)


contend('lock-alone', 'a lock', 'Lock/Lock', 'Lock/Unlock', 1, 300)
contend('lock-10', 'a lock', 'Lock/Lock', 'Lock/Unlock', 10, 30)
contend('lock-500', 'a lock', 'Lock/Lock', 'Lock/Unlock', 500, 1)
contend('elect-10', 'the lead', 'Election/Campaign', 'Election/Resign', 10, 30)


@group
def leases(s):
    s.boot()


@row('lease-single', '300 x grant and revoke, one at a time')
def _(s):
    with s.timed(True):
        for _ in range(300):
            s.c.call('Lease/LeaseRevoke', N(1, get(s.c.call('Lease/LeaseGrant', N(1, 60)), 2)))


def leased(s, count, ttl=3600):
    s.fill(b'/e%d/' % s.fresh(), count, 32, lease=(id := grant(s, 1, ttl)[0]))
    return id


def cached(s, name, make):
    if name not in s.made:
        s.made[name] = make()
    return s.made[name]


calls('lease-ttl', 'TimeToLive with 10 keys', 'Lease/LeaseTimeToLive', lambda s: N(1, leased(s, 10)) + N(2, 1), 1000)
calls(
    'lease-ttl-100k',
    'TimeToLive with 100,000 keys',
    'Lease/LeaseTimeToLive',
    lambda s: N(1, cached(s, 'large_lease', lambda: leased(s, 100_000))) + N(2, 1),
    10,
    least=1e6,
)


@row('lease-revoke-keys', 'revoke a lease with 100,000 keys', once=True)
def _(s):
    id = leased(s, few(100_000))
    with s.timed(True):
        s.c.call('Lease/LeaseRevoke', N(1, id))


@row('lease-expire', '5,000 leases of 5 s get a key each and expire (etcd limits the rate)', once=True)
def _(s):
    watch = Watch(s.c, b'/x/')
    watch.ask([B(1, span(b'/x/') + N(5, 0))])
    with s.timed(True):
        for _ in range(few(50)):
            s.c.call('KV/Txn', txn(put(key(b'/x/', id), b'', id) for id in grant(s, 100, 5)))
        watch.until(few(50) * 100)
    s.c.cancel(watch.id)


@row('lease-grant-100k', 'grant 100,000 leases, 200 at a time', once=True)
def _(s):
    with s.timed(True):
        s.made['ids'] = grant(s, few(100_000))


def all_leases(s):
    return cached(s, 'ids', lambda: grant(s, few(100_000)))


calls(
    'lease-list-100k',
    'list of 100,000 leases',
    'Lease/LeaseLeases',
    lambda s: all_leases(s) and b'',
    5,
    least=few(500_000),
)
row('ctl-lease-list', 'lease list of 100,000')(lambda s: (all_leases(s), s.tool('etcdctl', 'lease', 'list')))


@row('lease-revoke-100k', 'revoke 100,000 leases, 200 at a time', once=True)
def _(s):
    ids = all_leases(s)
    with s.timed(True):
        s.c.many('Lease/LeaseRevoke', (N(1, id) for id in ids), 200)
