using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Ctl;

/// <summary>What scripts rely on because etcd is a Go program, tried on real processes.</summary>
public sealed class GoConventionTests
{
    // Without its capabilities, root is subject to permissions too.
    private const string Start = """
        set -eo pipefail; top=$1/closed; mkdir -p "$top/work"; cd "$top/work"
        trap 'chmod 700 "$top"; rm -r "$top"' EXIT; chmod 0 "$top"
        [ $UID != 0 ] || plain='setpriv --bounding-set -all --inh-caps -all'
        kv() { $plain "$0" "$@"; }
        fails() { ! kv "$@" 2>&1 | sed "s,$top,TOP,"; }

        """;

    [Fact]
    public async Task A_member_is_monitored_saved_and_restored_below_a_closed_directory()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"]));
        Assert.True(await node.WaitForOutputAsync("\"status\":\"SERVING\"", ProgramRun.TimeMax));

        string output = await RunAsync(folder, $"""
            get="curl -sfL --noproxy {node.Url.Host} {node.Endpoint}//metrics -H"
            $get 'Accept-Encoding: br, gzip;q=0.5' | gunzip | grep ^etcd_server_has_leader
            $get 'Accept-Encoding: gzip;q=0' | grep ^etcd_server_has_leader
            kv etcdctl --endpoints '"{node.Endpoint}"' snapshot save $'s\377' >&2
            kv etcdutl snapshot restore $'s\377' --data-dir $'d\376' --wal-dir wal
            kv etcdctl defrag --data-dir $'d\376' >&2
            kv copy --data-dir $'d\376' --to $'e\375' --move
            LC_ALL=C ls -b
            """);

        Assert.Equal("etcd_server_has_leader 1\netcd_server_has_leader 1\ne\\375\ns\\377\nwal\n", output);
    }

    [Fact]
    public async Task An_error_says_what_is_wrong_with_the_file()
    {
        using var folder = new TempDirectory();
        string output = await RunAsync(folder, """
            : >empty; head -c 32 /dev/zero >hash; gzip <empty >empty.gz
            fails snapshot status "$top/s.db"
            fails defrag --data-dir "$top"
            fails hashkv .
            fails snapshot restore empty --skip-hash-check
            fails snapshot restore hash --skip-hash-check --data-dir a
            fails snapshot restore empty.gz --skip-hash-check --data-dir b
            """);

        Assert.Equal(
            """
            Error: stat TOP/s.db: permission denied
            Error: stat TOP/member/snap/db: permission denied
            Error: stat .: is a directory
            Error: empty is empty
            Error: hash is empty
            Error: empty.gz is empty

            """,
            output);
    }

    private static async Task<string> RunAsync(TempDirectory folder, string script) =>
        (await ProgramRun.StartAsync("bash", ["-c", Start + script, NodeProgram.Ours.File, folder.Path]))
            .MustSucceed().Output;
}
