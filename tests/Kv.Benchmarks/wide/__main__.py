"""Times about 140 calls and commands in kv-node and in etcd, in about 15 minutes.

    KV_NODE=/path/to/kv-node ETCD=/folder/of/etcd python3 tests/Kv.Benchmarks/wide [ROW ...]

A ROW is a name or a pattern such as 'ctl-*'. --list prints all rows. ETCD contains etcd, etcdctl and etcdutl.
PAIRS (3) is the number of alternating pairs of runs, of which the median is printed. Heavy rows run once.
SCALE=10 makes most of the long rows that write, and the million keys, ten times smaller, for a busy machine.
The members get 20 addresses in NET (127.0.7), from FIRST (10) on. Their data is in TMPDIR.
PERF=folder records a profile of kv-node for each row.
--growth runs the rows of growth.py instead, which need no etcd.

CPU is that of all members, from the start of the row until they are quiet again. In the rows ctl-* and utl-*, it is
that of the tool alone. MB is the members' peak anonymous memory, which includes what earlier rows have left, or the
tool's peak resident memory. Needs Linux, Python 3.9, openssl, 3 GB of memory and 3 GB of disk.
"""

import fnmatch
import os
import signal
import statistics
import subprocess
import sys
import tempfile
from settings import ENV, PAIRS, SCALE, now
from sides import Side
from registry import GROUPS

# Importing these registers their rows, in this order.
import rows_reads  # noqa: F401
import rows_writes  # noqa: F401
import rows_auth  # noqa: F401
import rows_clusters  # noqa: F401
import growth

# A CPU ratio up to this counts as level.
LEVEL = 1.1


def compare(work, is_chosen):
    """Prints the chosen rows, and returns what is wrong."""
    version = subprocess.check_output([os.environ['ETCD'] + '/etcd', '--version'], env=ENV, text=True).split()[2]
    Side.is_old, began, ratios, failed = version.startswith('3.5'), now(), {}, []
    print(
        f'etcd {version}, load {os.getloadavg()[0]:.1f}, SCALE={SCALE}, PAIRS={PAIRS}.\n'
        f'Each triple is kv-node, etcd and their ratio. "!" marks a CPU ratio above {LEVEL}, and "-" one above 0.5.'
    )
    print(f'{"row":26}{"CPU, ms":>24}  {"wall, ms":>24}{"peak MB":>14}')
    sides = [Side('ours', work), Side('etcd', work)]
    try:
        for setup, rows in GROUPS:
            is_set_up = False
            for name, about, once, run in rows:
                if not is_chosen(name):
                    continue
                results = {side: [] for side in sides}
                try:
                    for side in [] if is_set_up else sides:
                        side.clear()
                        side.row = name
                        setup(side)
                    is_set_up = True
                    for pair in range(1 if once else PAIRS):
                        for side in sides[::-1] if pair % 2 else sides:
                            side.row = name
                            run(side)
                            results[side].append(side.result)
                except NotImplementedError:
                    print(f'{name:26} etcd {version} lacks this')
                    continue
                except Exception as failure:
                    print(
                        f'{name:26} failed in {"kv-node" if side.ours else "etcd"}: {repr(failure)[:400]}', flush=True
                    )
                    failed.append(name)
                    is_set_up = False
                    continue
                a, b = ([statistics.median(column) for column in zip(*results[side])] for side in sides)
                ratio = ratios[name] = a[0] / b[0]
                mark = '!' if ratio > LEVEL else '-' if ratio > 0.5 else ' '
                print(
                    f'{name:26}{a[0] * 1e3:9.1f}{b[0] * 1e3:9.1f}{ratio:6.2f}{mark} '
                    f'{a[1] * 1e3:9.0f}{b[1] * 1e3:9.0f}{a[1] / b[1]:6.2f}{a[2]:7.0f}{b[2]:7.0f}  {about}',
                    flush=True,
                )
    finally:
        for side in sides:
            side.clear()
    if ratios:
        print(
            f'{len(ratios)} rows in {now() - began:.0f} s. The median is {statistics.median(ratios.values()):.2f}, '
            f'and {sum(ratio <= 0.5 for ratio in ratios.values())} rows are at 0.5 or less.'
        )
    # A login is exempt, because bcrypt is meant to be slow.
    worse = [f'{name} {ratio:.2f}' for name, ratio in ratios.items() if ratio > LEVEL and not name.endswith('-login')]
    return worse + [f'{name} failed' for name in failed]


def main():
    is_growth = '--growth' in sys.argv
    rows = growth.ROWS if is_growth else [each for _, rows in GROUPS for each in rows]
    patterns = [word for word in sys.argv[1:] if word != '--growth'] or ['*']
    if patterns == ['--list']:
        return print('\n'.join(f'{name:26} {about}' for name, about, _, _ in rows))
    for pattern in patterns:
        if not fnmatch.filter([each[0] for each in rows], pattern):
            sys.exit(f'wrong: no row is named {pattern}')

    def is_chosen(name):
        return any(fnmatch.fnmatch(name, pattern) for pattern in patterns)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix='wide-') as work:
        wrong = (growth.report if is_growth else compare)(work, is_chosen)
    if wrong:
        print('wrong: ' + ', '.join(wrong))
        sys.exit(1)
    print('right: ' + ('no row grows faster than its size' if is_growth else 'kv-node is level or ahead in every row'))


if __name__ == '__main__':
    main()
