"""Measures each call of the API at a usual size and at ten times that size, in kv-node alone.

A row either makes a fixed number of calls whose request, response or range has the size n, or it makes n small calls
beside n things that they do not touch. Either way, ten times the size explains ten times the CPU, and quadratic work
needs a hundred times as much.
"""

import json
from wire import B, N, Watch, get
from messages import K, b64, expect, key, put, span, text, txn
from sides import Side
from rows_writes import grant, keyed, ranged

# Sorting and the processor's caches add up to this much.
FACTOR_MAX = 25
FLAGS = '--max-txn-ops=100000', '--bcrypt-cost=4'
ROWS = []


def grows(name, about, size):
    def add(run):
        ROWS.append((name, about, size, run))
        return run

    return add


def calls(name, about, size, rpc, requests, *preparations, parallel=1):
    @grows(name, about, size)
    def _(s, n):
        for prepare in preparations:
            prepare(s, n)
        messages = list(requests(s, n))
        with s.timed(True):
            s.c.many(rpc, messages, parallel)


def repeat(name, about, size, rpc, request, *preparations, times=20):
    calls(name, about, size, rpc, lambda s, n: [request(n)] * times, *preparations)


def each(name, about, size, rpc, request, *preparations):
    calls(name, about, size, rpc, lambda s, n: map(request, range(n)), *preparations, parallel=50)


def k(i):
    return key(b'/k/', i)


def keys(s, n):
    s.fill(b'/k/', n, 32)


def versions(s, n):
    s.c.many('KV/Put', [put(k(0), b'v')] * n, 200)


def tombstones(s, n):
    keys(s, n)
    s.c.call('KV/DeleteRange', K)


def watchers(request):
    return lambda s, n: Watch(s.connect()).ask([request(i) for i in range(n)])


def leases(s, n):
    s.c.many('Lease/LeaseGrant', (N(1, 3600) + N(2, i + 1) for i in range(n)), 200)


def one_lease(s, n):
    leases(s, 1)
    s.fill(b'/k/', n, 32, lease=1)


# Writes, which run on the apply thread.

repeat('put-value', 'Put of n bytes', 100_000, 'KV/Put', lambda n: put(b'k', text(n)) + N(4, 1))
repeat('put-key', 'Put with a key of n bytes', 100_000, 'KV/Put', lambda n: put(text(n), b'v'))
each('put-keys', 'n puts of new keys', 5000, 'KV/Put', lambda i: put(k(i * 7919 % 1_000_003), b'v'))
each('put-versions', 'n puts of one key', 5000, 'KV/Put', lambda i: put(k(0), b'v'))
each('put-leased', 'n puts that leave a lease of n keys', 5000, 'KV/Put', lambda i: put(k(i), b'v'), one_lease)
each('put-watched', 'n puts beside n watched ranges', 2000, 'KV/Put', lambda i: put(k(i), b'v'), watchers(ranged))
repeat('delete-range', 'DeleteRange of n keys', 20_000, 'KV/DeleteRange', lambda n: K + N(3, 1), keys, times=1)
repeat('delete-leased', 'the same with a lease', 20_000, 'KV/DeleteRange', lambda n: K, one_lease, times=1)
repeat('delete-deleted', 'DeleteRange over n deleted keys', 10_000, 'KV/DeleteRange', lambda n: K, tombstones)
each('delete-keys', 'n deletes of one key each', 5000, 'KV/DeleteRange', lambda i: B(1, k(i)), keys)


def put_op(i):
    return B(2, B(2, put(k(i), b'v')))


def delete_op(i):
    return B(2, B(3, span(key(b'/d/', i) + b'/')))


def get_op(i):
    return B(2, B(1, B(1, k(i))))


def nested(operations):
    return B(2, B(4, operations))


for label, about, operation in [
    ('puts', 'puts', put_op),
    ('deletes', 'deletes of ranges', delete_op),
    ('puts-deletes', 'puts and n deletes', lambda i: put_op(i) + delete_op(i)),
    ('puts-gets', 'puts and n gets', lambda i: put_op(i) + get_op(i)),
    ('gets', 'gets', get_op),
    ('compares', 'compares and n puts', lambda i: B(1, N(1, 1) + B(3, k(i)) + N(4, 0)) + put_op(i)),
    ('nested', 'txns with a put and a delete', lambda i: nested(put_op(i) + delete_op(i))),
]:
    repeat(
        f'txn-{label}',
        f'Txn of n {about}',
        1000,
        'KV/Txn',
        lambda n, operation=operation: b''.join(map(operation, range(n))),
        keys,
        times=10,
    )
# The memory of each delete is measured before the log, so a Txn's size is the sum of its ranges.
repeat('txn-same-delete', 'Txn of 128 deletes of the same n keys', 5000, 'KV/Txn', lambda n: B(2, B(3, K)) * 128, keys)


def deep(levels):
    request = b''
    for level in range(levels):
        request = b''.join(put_op(level * 20 + i) for i in range(20)) + nested(request)
    return request


repeat('txn-depth', 'Txn of n levels with 20 puts each', 19, 'KV/Txn', deep)

for label, prepare in ('versions', versions), ('tombstones', tombstones):
    calls(
        f'compact-{label}',
        f'a physical Compact of n {label}',
        10_000,
        'KV/Compact',
        lambda s, n: [N(1, s.revision()) + N(2, 1)],
        prepare,
    )

each('lease-grant', 'n x LeaseGrant', 5000, 'Lease/LeaseGrant', lambda i: N(1, 3600 + i % 977))
each('lease-revoke', 'n x LeaseRevoke', 5000, 'Lease/LeaseRevoke', lambda i: N(1, i + 1), leases)
repeat('lease-keys', 'LeaseRevoke with n keys', 20_000, 'Lease/LeaseRevoke', lambda n: N(1, 1), one_lease, times=1)
each('alarm', 'n x Alarm for another member', 200, 'Maintenance/Alarm', lambda i: N(1, 1) + N(2, i + 1) + N(3, 1))


@grows('member-change', 'n x MemberAdd, MemberUpdate and MemberRemove of a learner', 30)
def _(s, n):
    with s.timed(True):
        for i in range(n):
            id = get(s.c.call('Cluster/MemberAdd', B(1, b'%s%d' % (s.peer(1)[:-4].encode(), 3000 + i)) + N(2, 1)), 2, 1)
            s.c.call('Cluster/MemberUpdate', N(1, id) + B(2, s.peer(1).encode()))
            s.c.call('Cluster/MemberRemove', N(1, id))


# Users and roles. Each row is a fixed number of calls, because a change may cost as much as all users and roles.


def name(i):
    return B(1, b'name%d' % i)


def permission(i):
    return name(0) + B(2, N(1, 2) + B(2, k(i)) + B(3, k(i) + b'0'))


def membership(i):
    return name(0) + B(2, b'name%d' % i)


def users(s, n):
    s.c.many('Auth/UserAdd', (name(i) + B(2, b'secret') if i < 20 else name(i) + B(3, N(1, 1)) for i in range(n)), 50)


def roles(s, n):
    s.c.many('Auth/RoleAdd', map(name, range(n)), 50)


def granted(s, n):
    """The first of n users has n roles, and the first role has n permissions."""
    users(s, n)
    roles(s, n)
    s.c.many('Auth/UserGrantRole', map(membership, range(n)), 50)
    s.c.many('Auth/RoleGrantPermission', map(permission, range(n)), 50)


def enabled(s, n):
    s.c.call('Auth/UserAdd', B(1, b'root') + B(2, b'secret'))
    s.c.call('Auth/UserGrantRole', B(1, b'root') + B(2, b'root'))
    s.c.call('Auth/AuthEnable')
    s.c = s.connect(token=get(s.c.call('Auth/Authenticate', name(0) + B(2, b'secret')), 2))


for rpc, request in [
    ('UserAdd', lambda i: name(10**6 + i) + B(3, N(1, 1))),
    ('UserChangePassword', lambda i: name(i) + B(2, b'other')),
    ('UserGrantRole', lambda i: name(1) + B(2, b'name%d' % i)),
    ('UserRevokeRole', membership),
    ('UserDelete', name),
    ('UserGet', lambda i: name(0)),
    ('UserList', lambda i: b''),
    ('RoleAdd', lambda i: name(10**6 + i)),
    ('RoleGrantPermission', lambda i: permission(10**6 + i)),
    ('RoleRevokePermission', lambda i: name(0) + B(2, k(i)) + B(3, k(i) + b'0')),
    ('RoleDelete', name),
    ('RoleGet', lambda i: name(0)),
    ('RoleList', lambda i: b''),
    ('AuthStatus', lambda i: b''),
]:
    calls(
        f'auth-{rpc}',
        f'{rpc} with n users, roles and permissions',
        100,
        f'Auth/{rpc}',
        lambda s, n, request=request: map(request, range(20)),
        granted,
    )
each('auth-login', 'n x Authenticate', 100, 'Auth/Authenticate', lambda i: name(0) + B(2, b'secret'), granted, enabled)
repeat(
    'auth-txn',
    'Txn of n puts with n permissions',
    100,
    'KV/Txn',
    lambda n: b''.join(map(put_op, range(n))),
    granted,
    enabled,
)


@grows('auth-switch', 'AuthEnable and AuthDisable with n users, roles and permissions', 100)
def _(s, n):
    granted(s, n)
    with s.timed(True):
        enabled(s, n)
        s.connect(token=get(s.c.call('Auth/Authenticate', B(1, b'root') + B(2, b'secret')), 2)).call('Auth/AuthDisable')


# Locks and elections read their whole queue, as in etcd.


@grows('lock', 'Lock and Unlock, with n earlier holders that are not compacted', 2000)
def _(s, n):
    tombstones(s, n)
    request = B(1, b'/k') + N(2, grant(s, 1)[0])
    with s.timed(True):
        for _ in range(50):
            s.c.call('Lock/Unlock', B(1, get(s.c.call('Lock/Lock', request), 2)))


@grows('election', 'Campaign, Proclaim, Leader and Resign, with n other candidates', 2000)
def _(s, n):
    leases(s, 1)
    leader = get(s.c.call('Election/Campaign', B(1, b'/k') + N(2, 1)), 2)
    keys(s, n)
    with s.timed(True):
        for _ in range(50):
            s.c.call('Election/Campaign', B(1, b'/k') + N(2, 1))
            s.c.call('Election/Proclaim', B(1, leader) + B(2, b'v'))
            s.c.call('Election/Leader', B(1, b'/k'))
        s.c.call('Election/Resign', B(1, leader))


# Reads.

for label, options in [
    ('all', b''),
    ('count', N(9, 1)),
    ('descending', N(5, 2)),
    ('by-version', N(5, 1) + N(6, 1)),
    ('by-value', N(5, 1) + N(6, 4)),
    ('newest', N(3, 100) + N(5, 2) + N(6, 3)),
    ('filtered', N(10, 50)),
    ('old', N(4, 50)),
]:
    repeat(f'range-{label}', 'Range over n keys', 10_000, 'KV/Range', lambda n, o=options: K + o, keys, times=5)
each('range-versions', 'n gets of n versions of a key', 5000, 'KV/Range', lambda i: B(1, k(0)) + N(4, i + 2), versions)
repeat('range-stream', 'RangeStream of n keys', 10_000, 'KV/RangeStream', lambda n: K, keys, times=5)
repeat('lease-ttl', 'TimeToLive with n keys', 10_000, 'Lease/LeaseTimeToLive', lambda n: N(1, 1) + N(2, 1), one_lease)
repeat('lease-list', 'LeaseLeases of n leases', 5000, 'Lease/LeaseLeases', lambda n: b'', leases)
each('lease-renew', 'n x LeaseKeepAlive', 5000, 'Lease/LeaseKeepAlive', lambda i: N(1, i + 1), leases)
for rpc in 'Hash', 'HashKV', 'Snapshot', 'Defragment':
    repeat(f'store-{rpc}', f'{rpc} of n keys', 20_000, f'Maintenance/{rpc}', lambda n: b'', keys, times=3)
for rpc in 'Maintenance/Status', 'Cluster/MemberList':
    each(f'store-{rpc.split("/")[1]}', f'n x {rpc} with n keys', 2000, rpc, lambda i: b'', keys)

for label, about, request in [
    ('keys', 'keys', keyed),
    ('ranges', 'ranges', ranged),
    ('same-key', 'one key', lambda i: B(1, B(1, k(0)) + N(7, i + 1))),
    ('same-range', 'one range', lambda i: B(1, K + N(7, i + 1))),
    ('nested', 'nested ranges', lambda i: B(1, B(1, b'/k/') + B(2, k(i + 1)) + N(7, i + 1))),
]:

    @grows(f'watch-{label}', f'create n watchers of {about}, put a key, ask for progress, and cancel them', 3000)
    def _(s, n, request=request):
        watch = Watch(s.c)
        with s.timed(True):
            watch.ask([request(i) for i in range(n)])
            s.c.call('KV/Put', put(k(0), b'v'))
            watch.until(1 if request is keyed else 0 if request is ranged else n)
            watch.ask([B(3, b'')])
            watch.ask([B(2, N(1, i + 1)) for i in range(n)])


for label, about, prepare, requests in [
    ('history', 'a watcher reads n old events', keys, lambda n: [K + N(3, 1)]),
    ('versions', 'a watcher reads n versions of a key with prev_kv', versions, lambda n: [K + N(3, 1) + N(6, 1)]),
    ('behind', 'n watchers read one old event each', keys, lambda n: (B(1, k(i)) + N(3, 1) for i in range(n))),
]:

    @grows(f'watch-{label}', about, 3000)
    def _(s, n, prepare=prepare, requests=requests):
        prepare(s, n)
        watch = Watch(s.c)
        with s.timed():
            for request in requests(n):
                watch.create(request)
            watch.until(2 * n - 1 if prepare is versions else n)


@grows('json-txn', 'gateway: Txn of n puts with prev_kv', 1000)
def _(s, n):
    body = json.dumps({'success': [{'request_put': {'key': b64(k(i)), 'prev_kv': True}} for i in range(n)]})
    connection = s.http()
    with s.timed(True):
        for _ in range(10):
            connection.request('POST', '/v3/kv/txn', body)
            answer = connection.getresponse()
            answer.read()
            expect(answer.status, 200)
    connection.close()


def measure(work, name, run, size):
    s = Side('ours', work)
    s.row = f'growth-{name}-{size}'
    try:
        s.clear()
        s.boot(*FLAGS)
        run(s, size)
        return s.result[0]
    finally:
        s.clear()


def report(work, is_chosen):
    """Prints the chosen rows, and returns what is wrong."""
    wrong = []
    print(f'{"row":26}{"n":>8}{"CPU, ms":>9}{"at 10 n":>9}{"factor":>7}')
    for name, about, size, run in ROWS:
        if not is_chosen(name):
            continue
        try:
            usual, tenfold = (measure(work, name, run, n) for n in (size, 10 * size))
        except Exception as failure:
            print(f'{name:26} failed: {repr(failure)[:400]}', flush=True)
            wrong.append(f'{name} failed')
            continue
        factor = tenfold / usual
        if factor > FACTOR_MAX:
            wrong.append(f'{name} {factor:.0f}')
        mark = '!' if factor > FACTOR_MAX else ' '
        print(f'{name:26}{size:8}{usual * 1e3:9.1f}{tenfold * 1e3:9.1f}{factor:7.1f}{mark} {about}', flush=True)
    return wrong
