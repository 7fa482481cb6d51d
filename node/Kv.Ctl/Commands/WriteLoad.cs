using System.Collections.Concurrent;
using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Commands;

/// <summary>Writes distinct keys from many concurrent clients, and records latencies and errors.</summary>
internal sealed class WriteLoad(CommandContext context, string prefix, int keyBytes, int valueBytes)
{
    // Multiplying by an odd number scatters the keys without collisions.
    private const ulong Scatter = 0x9e3779b97f4a7c15;

    private readonly ByteString _value = ByteString.CopyFrom(new byte[valueBytes]);
    private int _startedCount;

    public ConcurrentQueue<double> LatencySeconds { get; } = new();

    public ConcurrentDictionary<string, int> ErrorCounts { get; } = new();

    /// <summary>Returns the time taken. After an interrupt it waits for pending writes, so none follows the cleanup.
    /// </summary>
    /// <param name="duration">Spreads the writes evenly over this time, and drops those that do not fit.</param>
    public async Task<TimeSpan> RunAsync(int writeCount, int clientCount, TimeSpan? duration)
    {
        TimeProvider time = context.Terminal.Time;
        ClusterClient client = context.Client;
        long start = time.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, clientCount).Select(_ => WorkAsync()));
        return time.GetElapsedTime(start);

        async Task WorkAsync()
        {
            while (Interlocked.Increment(ref _startedCount) is var number && number <= writeCount)
            {
                context.Terminal.Interrupted.ThrowIfCancellationRequested();
                TimeSpan elapsed = time.GetElapsedTime(start);
                if (elapsed > duration)
                    return;
                if ((duration * number / writeCount) - elapsed is { Ticks: > 0 } early)
                    await Task.Delay(early, time, context.Terminal.Interrupted);
                await WriteAsync(client, number);
            }
        }
    }

    private async Task WriteAsync(ClusterClient client, int number)
    {
        string key = prefix + $"{unchecked((ulong)number * Scatter):x16}".PadRight(keyBytes, '0');
        var request = new PutRequest { Key = key.ToBytes(), Value = _value };
        long start = Stopwatch.GetTimestamp();
        try
        {
            await client.CallAsync(
                Rpc.Put, request, new(IsRepeatable: false, client.CommandTimeout), CancellationToken.None);
            LatencySeconds.Enqueue(Stopwatch.GetElapsedTime(start).TotalSeconds);
        }
        catch (RequestException failure)
        {
            ErrorCounts.AddOrUpdate(failure.Message, 1, (_, count) => count + 1);
        }
    }
}
