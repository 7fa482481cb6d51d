"""The settings of a run."""

import os
import time


NET, PAIRS, PERF = os.environ.get('NET', '127.0.7'), int(os.environ.get('PAIRS', 3)), os.environ.get('PERF')
FIRST = int(os.environ.get('FIRST', 10))
SCALE = int(os.environ.get('SCALE', 1))
PATIENCE = 180  # seconds for any single wait
ENV = {k: v for k, v in os.environ.items() if not k.startswith(('ETCD', 'KV')) and not k.lower().endswith('_proxy')}
ENV['AWS_EC2_METADATA_DISABLED'] = 'true'
now = time.monotonic


def few(count):
    return max(1, count // SCALE)
