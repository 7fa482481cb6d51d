using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.Tests.Wire;

/// <summary>Waits for a compaction, which continues after its response. The next compaction stores a hash only if this
/// one has finished, as it always had in the slower recording.</summary>
public static class RunningCompaction
{
    private static readonly TimeSpan EndMax = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(5);

    // Until the compaction finishes, HashKV at its revision reports that same revision as the compact revision.
    public static async Task AwaitEndAsync(RawGrpc grpc, long revision)
    {
        byte[] question = new HashKVRequest { Revision = revision }.ToByteArray();
        using var timer = new PeriodicTimer(LookInterval);
        using var deadline = new CancellationTokenSource(EndMax);
        while (true)
        {
            RawAnswer answer = await grpc.CallAsync("/etcdserverpb.Maintenance/HashKV", [question]);
            Assert.True(answer.Succeeded, answer.Detail);
            if (HashKVResponse.Parser.ParseFrom(answer.Messages[0]).CompactRevision < revision)
                return;
            await timer.WaitForNextTickAsync(deadline.Token);
        }
    }
}
