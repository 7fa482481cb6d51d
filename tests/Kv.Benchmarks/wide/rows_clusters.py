"""A store with a million keys, and clusters of several members."""

import signal
from settings import few
from wire import B, N, get
from messages import key, put, span, text
from sides import wait_for
from registry import calls, group, row
from rows_reads import offline
from rows_writes import cached, grant


@group
def million(s):
    s.boot()
    with s.timed(True):
        s.fill(b'/registry/things/default/', few(1_000_000), 64, 125)
    s.filled = s.result


row('fill-1m', 'write 1,000,000 keys of 64 bytes in txns of 125', once=True)(lambda s: setattr(s, 'result', s.filled))


@row('start-1m', 'a start with 1,000,000 keys; MB is thus bytes per key', once=True)
def _(s):
    s.stop(0, signal.SIGTERM)
    with s.timed():
        s.launch(0, [0])
        s.c = s.ready()


calls('range-count-1m', 'count of 1,000,000 keys', 'KV/Range', span(b'/registry/') + N(9, 1), 5)


@row('member-add-1m', 'a learner joins, until it has the last key', once=True)
def _(s):
    with s.timed(True):
        id = get(s.c.call('Cluster/MemberAdd', B(1, s.peer(1).encode()) + N(2, 1)), 2, 1)
        s.launch(1, [0, 1], '--initial-cluster-state=existing')
        learner, last = s.ready(1, request=B(1, b'x') + N(7, 1)), s.revision()
        wait_for(lambda: get(learner.call('KV/Range', B(1, b'x') + N(7, 1)), 1, 3) >= last, 0.05)
    s.stop(1)
    s.c.call('Cluster/MemberRemove', N(1, id))


offline('1m', once=True)


@row('compact-1m', 'a physical compaction drops a fifth of the keys', once=True)
def compact(s):
    s.c.call(
        'KV/DeleteRange',
        B(1, key(b'/registry/things/default/', 0)) + B(2, key(b'/registry/things/default/', few(200_000))),
    )
    s.c.call('KV/Put', put(b'x', b''))
    with s.timed(True):
        s.c.call('KV/Compact', N(1, s.revision()) + N(2, 1))
    s.made['compacted'] = True


@row('defrag-1m', 'Defragment after that', once=True)
def _(s):
    cached(s, 'compacted', lambda: compact(s))
    with s.timed(True):
        s.c.call('Maintenance/Defragment')


def leader(s):
    states = [client.call('Maintenance/Status') for client in s.all]
    ids = [get(state, 1, 2) for state in states]
    return ids.index(get(states[0], 4)), ids


for size in 1, 5:
    group(lambda s, size=size: s.boot(count=size))

    @row(f'put-{size}-members', '500 puts at the leader, one at a time')
    def _(s):
        client = s.all[leader(s)[0]]
        with s.timed(True):
            client.many('KV/Put', [put(b'/p', text(256))] * few(500))


@row('follower-ttl', '500 x TimeToLive at a follower')
def _(s):
    id, client = grant(s, 1)[0], s.all[leader(s)[0] - 1]
    with s.timed():
        client.many('Lease/LeaseTimeToLive', [N(1, id)] * few(500))


@row('move-leader', '10 leader transfers among 5 members, each with a put')
def _(s):
    at, ids = leader(s)
    with s.timed(True):
        for _ in range(10):
            s.all[at].call('Maintenance/MoveLeader', N(1, ids[at := (at + 1) % 5]))
            s.all[at].call('KV/Put', put(b'/p', b''))
