using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Keeps replacing the large value that the <see cref="ValueWatcher"/>s watch, at a rate that a
/// <see cref="SlowLink"/> can carry.</summary>
public sealed class ValuePublisher(SingleConnection connection)
    : WellBehavedClient(connection, TimeSpan.FromMilliseconds(1500))
{
    public const int ValueBytes = 200_000;

    public static readonly ByteString Key = ByteString.CopyFromUtf8("published");

    private long _number;
    private long _goal = long.MaxValue;

    /// <summary>A watcher has finished when it has seen a value with at least this number.</summary>
    public long Goal => Volatile.Read(ref _goal);

    /// <summary>Makes the next value the goal.</summary>
    public void SetGoal() => Volatile.Write(ref _goal, Volatile.Read(ref _number) + 1);

    protected override async Task<bool> RoundAsync()
    {
        ByteString value = NumberedValue.Of(Interlocked.Increment(ref _number), ValueBytes);
        await CallAsync<PutResponse>("KV/Put", new PutRequest { Key = Key, Value = value });
        return true;
    }
}
