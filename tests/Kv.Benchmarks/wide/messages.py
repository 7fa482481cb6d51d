"""The parts of requests that several rows share."""

import base64
from wire import B, N


def span(prefix):
    return B(1, prefix) + B(2, prefix[:-1] + bytes([prefix[-1] + 1]))


def key(prefix, i):
    return b'%s%07d' % (prefix, i)


def put(k, value, lease=0):
    return B(1, k) + B(2, value) + (N(3, lease) if lease else b'')


def txn(puts):
    return b''.join(B(2, B(2, each)) for each in puts)


def b64(b):
    return base64.b64encode(b).decode()


def text(size):
    return (b'{"kind":"Setting","name":"a value with some text","n":12345} ' * (size // 60 + 1))[:size]


def expect(found, wanted):
    if found != wanted:
        raise RuntimeError(f'expected {wanted}, found {found}')


K, S, L = span(b'/k/'), span(b'/s/'), span(b'/l/')
