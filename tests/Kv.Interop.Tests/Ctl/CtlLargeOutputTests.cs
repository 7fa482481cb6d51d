using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Ctl;

/// <summary>Output that fills the buffer many times has the same bytes as that of the real etcdctl.</summary>
public sealed class CtlLargeOutputTests
{
    // The values have every byte, broken UTF-8, and letters that Go escapes. Some are larger than the buffer.
    private const string Script = """
        set -eo pipefail; real=$1; cd "$2"; export ETCDCTL_ENDPOINTS=$3
        letters=$(printf '\\%o' {0..255})'\342\202 \303\251 \302\240 \360\237\230\200 \363\240\200\201 \355\260\200'
        for count in 1 10 100 200 240 1000 3; do
            printf "$letters%.0s" $(seq $count) | "$real" put $'k\377'$count >/dev/null
        done
        for flags in -wsimple --hex --print-value-only -wjson -wfields -wprotobuf; do
            "$real" get k --prefix $flags >expected
            "$0" etcdctl get k --prefix $flags >actual
            cmp expected actual >&2
        done
        wc -c <actual
        """;

    [Fact]
    public async Task Large_binary_values_are_printed_as_by_the_real_etcdctl()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"]));

        ProgramRun run = await ProgramRun.StartAsync(
            "bash", ["-c", Script, NodeProgram.Ours.File, EtcdRelease.V35.Etcdctl, folder.Path, node.Endpoint]);

        Assert.InRange(int.Parse(run.MustSucceed().Output, null), 400_000, 500_000);
    }
}
