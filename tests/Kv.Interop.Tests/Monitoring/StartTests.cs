using System.Diagnostics;
using Kv.Interop.Tests.Crashes;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Monitoring;

/// <summary>Measures how soon a new node serves. To exclude other load on the machine, the node runs at high priority
/// on a tmpfs where permitted, and the best of several starts counts.</summary>
[Collection(MeasuredCollection.Name)]
[OutsideGate("It checks a speed target, which depends on the machine.")]
public sealed class StartTests(ITestOutputHelper output) : IDisposable
{
    private const int Attempts = 10;
    private const int DiskMegabytes = 512;

    private static readonly TimeSpan StartMax = TimeSpan.FromMilliseconds(500);

    // The time that "etcd --version" takes at most on a machine for which the 500 ms limit is meant.
    private static readonly TimeSpan VersionMax = TimeSpan.FromMilliseconds(50);

    private readonly TempDirectory _folder = new();

    /// <summary>The limit scales up on a machine that starts programs more slowly.</summary>
    [Fact]
    public async Task The_published_node_serves_within_half_a_second()
    {
        Assert.SkipWhen(File.Exists($"{NodeProgram.Ours.File}.dll"), "KV_NODE does not name a published node.");
        NodeProgram etcd = First(NodeProgram.Etcd35);
        NodeProgram ours = First(NodeProgram.Ours);
        TimeSpan version = await BestAsync(() => SayVersionAsync(etcd));
        TimeSpan start = await BestAsync(() => StartAsync(ours));

        output.WriteLine($"{start.TotalMilliseconds:f0} ms, a word of etcd {version.TotalMilliseconds:f0} ms");
        Assert.InRange(start, TimeSpan.Zero, StartMax * Math.Max(1, version / VersionMax));
    }

    public void Dispose() => _folder.Dispose();

    private static async Task<TimeSpan> BestAsync(Func<Task<TimeSpan>> time)
    {
        TimeSpan best = TimeSpan.MaxValue;
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            TimeSpan took = await time();
            best = took < best ? took : best;
        }

        return best;
    }

    private static async Task<TimeSpan> SayVersionAsync(NodeProgram program)
    {
        long begun = Stopwatch.GetTimestamp();
        (await program.RunAsync("--version")).MustSucceed();
        return Stopwatch.GetElapsedTime(begun);
    }

    private async Task<TimeSpan> StartAsync(NodeProgram program)
    {
        await using SmallDisk? memory = await SmallDisk.CreateAsync(_folder["memory"], DiskMegabytes);
        long begun = Stopwatch.GetTimestamp();
        await using NodeProcess node = await NodeProcess.StartAsync(program, new NodeSettings(_folder["memory/m1"]));
        return Stopwatch.GetElapsedTime(begun);
    }

    /// <summary>Wraps the program so that it runs at high CPU priority.</summary>
    private NodeProgram First(NodeProgram program)
    {
        string script = _folder[program.Name];
        File.WriteAllText(
            script,
            $"""
            #!/bin/sh
            chrt --fifo --pid 1 $$ 2>/dev/null
            exec '{program.File}' "$@"
            """);
        File.SetUnixFileMode(script, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        return program with { File = script };
    }
}
