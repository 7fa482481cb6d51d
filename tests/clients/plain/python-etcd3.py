"""Leaves everything to python-etcd3, which knows one member and never logs in again. See ../README.md."""
import sys
import threading

import etcd3
from etcd3 import etcdrpc
from etcd3.etcdrpc import auth_pb2

NAME, HOST, PORT = sys.argv[1], *sys.argv[2].split(':')


def say(line):
    sys.stdout.write(line + '\n')
    sys.stdout.flush()


def log_in(user):
    client = etcd3.client(HOST, PORT, timeout=30, user=user, password='secret')
    # The library sends its token twice, and gRPC allows the second way only with TLS.
    client.call_credentials = client.watcher._credentials = None
    return client


def set_up(root):
    auth = etcdrpc.AuthStub(root.channel)
    auth.RoleAdd(etcdrpc.AuthRoleAddRequest(name=NAME), metadata=root.metadata)
    for start, end in (b'/events/', b'/events0'), (b'/other/', b'/other0'):
        grant = etcdrpc.AuthRoleGrantPermissionRequest(name=NAME, perm=auth_pb2.Permission(key=start, range_end=end))
        auth.RoleGrantPermission(grant, metadata=root.metadata)
    auth.UserAdd(etcdrpc.AuthUserAddRequest(name=NAME, password='secret'), metadata=root.metadata)
    auth.UserGrantRole(etcdrpc.AuthUserGrantRoleRequest(user=NAME, role=NAME), metadata=root.metadata)
    say('set up')


def watch(client, prefix):
    def on_response(response):
        if isinstance(response, Exception):
            say(f'error {prefix} {response.details()}')
            return
        for event in response.events:
            say(event.key.decode())

    client.add_watch_prefix_callback(prefix, on_response, start_revision=1)


set_up(log_in('root'))
application = log_in(NAME)
watch(application, '/other/')
watch(application, '/events/')
threading.Event().wait()
