using Grpc.Core;
using Kv.Grpc;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Limits the memory that users, roles and permissions take. Only the member that receives a request checks
/// the limit, because all members must apply an entry alike. Thread-safe.</summary>
internal sealed class AuthRoom(AuthStore auth)
{
    private const string Refusal = "etcdserver: too many users, roles and permissions";

    // What the requests that are still on their way through the log will add.
    private long _reservedBytes;
    private long _refused;

    /// <summary>If set, nothing may be added while the memory is full.</summary>
    public CallBudget? Memory { get; init; }

    /// <summary>The limit for <see cref="AuthStore.Bytes"/>.</summary>
    public long BytesMax { get; set; } = long.MaxValue;

    /// <summary>How many requests were refused because of <see cref="BytesMax"/>.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Reserves room for a request until it has been applied, or throws. A request that adds nothing always
    /// passes, so a full member can still take a right away or replace a password.</summary>
    public Reservation Reserve(long bytes)
    {
        if (bytes <= 0)
            return new Reservation(this, 0);
        if (Memory?.TryGrow() == false)
            throw GrpcErrors.ToException(KvError.Overloaded);
        if (Interlocked.Add(ref _reservedBytes, bytes) + auth.Bytes <= BytesMax)
            return new Reservation(this, bytes);
        Release(bytes);
        Interlocked.Increment(ref _refused);
        throw new RpcException(new Status(StatusCode.ResourceExhausted, Refusal));
    }

    private void Release(long bytes) => Interlocked.Add(ref _reservedBytes, -bytes);

    internal readonly struct Reservation(AuthRoom room, long bytes) : IDisposable
    {
        public void Dispose() => room.Release(bytes);
    }
}
