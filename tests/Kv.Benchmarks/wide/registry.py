"""Collects the rows. The rows of a group share the members that its setup has started."""

import contextlib
import json
from messages import expect


GROUPS = []


def group(setup):
    GROUPS.append((setup, []))
    return setup


def row(name, about, once=False):
    def add(run):
        GROUPS[-1][1].append((name, about, once, run))
        return run

    return add


def calls(name, about, rpc, request, count, parallel=1, writes=False, least=0):
    @row(name, f'{count} x {about}')
    def _(s):
        message = request(s) if callable(request) else request
        with s.timed(writes):
            answer = s.c.many(rpc, [message] * count, parallel)
        expect(len(answer) >= least, True)


def ctl(name, about, *words, times=1, stdin=b''):
    row(name, about)(lambda s: s.tool('etcdctl', *words, times=times, stdin=stdin))


def web(name, about, path, body, count, headers={}, writes=False):
    @row(name, f'{count} x {about}')
    def _(s):
        with contextlib.closing(s.http()) as connection, s.timed(writes):
            for _ in range(count):
                connection.request('POST' if body else 'GET', path, body and json.dumps(body).encode(), headers)
                answer = connection.getresponse()
                while answer.read(1 << 20):
                    pass
                expect(answer.status, 200)
