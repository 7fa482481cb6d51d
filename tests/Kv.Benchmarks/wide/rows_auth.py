"""Calls with authentication."""

import ssl
import subprocess
from settings import few
from wire import B, N, get
from messages import key, put, text, txn
from registry import ctl, group, row
from rows_writes import grant


def certificates(s):
    def openssl(*words):
        subprocess.run(['openssl', *words], cwd=s.dir, check=True, capture_output=True)

    new = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2']
    openssl(*new, '-subj', '/CN=ca', '-keyout', 'ca.key', '-out', 'ca.crt')
    for name in 'member', 'root', 'app':
        openssl(
            *new,
            '-subj',
            f'/CN={name}',
            '-keyout',
            f'{name}.key',
            '-out',
            f'{name}.crt',
            '-CA',
            'ca.crt',
            '-CAkey',
            'ca.key',
            '-addext',
            f'subjectAltName=IP:{s.host(0)}',
            '-addext',
            'basicConstraints=CA:FALSE',
        )


def tls_of(s, name):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(f'{s.dir}/ca.crt')
    context.load_cert_chain(f'{s.dir}/{name}.crt', f'{s.dir}/{name}.key')
    context.set_alpn_protocols(['h2'])
    return context


def login(s, name):
    return get(s.c.call('Auth/Authenticate', B(1, name) + B(2, b'secret')), 2)


def authenticated(kind):
    @group
    def setup(s):
        """The user app has 100 roles with 5 permissions each."""
        if kind == 'cert':
            certificates(s)
            s.launch(
                0,
                [0],
                f'--cert-file={s.dir}/member.crt',
                f'--key-file={s.dir}/member.key',
                f'--trusted-ca-file={s.dir}/ca.crt',
                '--client-cert-auth',
                scheme='https',
            )
            s.c = s.ready(0, tls_of(s, 'root'))
        elif kind == 'jwt':
            subprocess.run(['openssl', 'genrsa', '-out', f'{s.dir}/jwt.key', '2048'], check=True, capture_output=True)
            s.boot(f'--auth-token=jwt,priv-key={s.dir}/jwt.key,sign-method=RS256,ttl=1h')
        else:
            s.boot('--auth-token-ttl=3600')
        roles = [b'role%d' % i for i in range(100)]
        s.c.many('Auth/UserAdd', [B(1, name) + B(2, b'secret') for name in (b'root', b'app')])
        s.c.many('Auth/RoleAdd', [B(1, role) for role in roles + [b'root']], 50)
        s.c.many(
            'Auth/RoleGrantPermission',
            [
                B(1, role) + B(2, N(1, 2) + B(2, b'/%s/%d/' % (role, i)) + B(3, b'/%s/%d0' % (role, i)))
                for role in roles
                for i in range(5)
            ],
            50,
        )
        s.c.many('Auth/UserGrantRole', [B(1, b'root') + B(2, b'root')] + [B(1, b'app') + B(2, r) for r in roles], 50)
        s.fill(b'/role50/1/', 1000, lease=(id := grant(s, 1)[0]))
        s.lease = id
        s.c.call('Auth/AuthEnable')

    def user(s, name='app'):
        return s.connect(tls=tls_of(s, name)) if kind == 'cert' else s.connect(token=login(s, name.encode()))

    def as_user(name, about, rpc, request, count, parallel=1, writes=False):
        @row(f'auth-{kind}-{name}', f'{count} x {about}')
        def _(s):
            client = user(s)
            with s.timed(writes):
                client.many(rpc, [request] * few(count), parallel)

    as_user('get', 'get, one at a time', 'KV/Range', B(1, key(b'/role50/1/', 1)), 1000)
    as_user('put', 'put, 50 at a time', 'KV/Put', put(b'/role50/2/x', text(256)), 3000, 50, True)
    if kind == 'cert':
        row('ctl-get-tls', 'get with certificates')(
            lambda s: s.tool(
                'etcdctl',
                'get',
                '/role50/2/x',
                f'--cacert={s.dir}/ca.crt',
                f'--cert={s.dir}/app.crt',
                f'--key={s.dir}/app.key',
                times=5,
            )
        )
        return

    @row(f'auth-{kind}-login', '5 logins')
    def _(s):
        with s.timed(True):
            for _ in range(5):
                login(s, b'app')

    if kind == 'jwt':
        return

    as_user(
        'txn',
        'txn of 128 puts',
        'KV/Txn',
        txn(put(b'/role%d/3/%d' % (i % 100, i), b'v') for i in range(128)),
        100,
        1,
        True,
    )
    ctl('ctl-get-password', 'get with a password', 'get', '/role50/2/x', '--user=app:secret', times=3)

    @row('auth-lease-put', '300 x put with a lease that has 1,000 keys')
    def _(s):
        client = user(s)
        with s.timed(True):
            client.many('KV/Put', [put(key(b'/role50/1/', 1), b'v', s.lease)] * few(300))

    @row('auth-add-users', 'add 500 users with a role each', once=True)
    def _(s):
        client, names = user(s, 'root'), [b'user%d' % i for i in range(few(500))]
        with s.timed(True):
            client.many('Auth/UserAdd', [B(1, name) + B(3, N(1, 1)) for name in names], 10)
            client.many('Auth/UserGrantRole', [B(1, name) + B(2, b'role1') for name in names], 10)


for kind in 'simple', 'jwt', 'cert':
    authenticated(kind)
