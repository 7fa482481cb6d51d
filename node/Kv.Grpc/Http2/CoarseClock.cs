namespace Kv.Grpc.Http2;

/// <summary>The clock for keepalive pings. It is read after every socket read, so it uses the system's tick count,
/// which is cheaper than a precise timestamp.</summary>
internal readonly struct CoarseClock(TimeProvider time)
{
    private readonly TimeProvider? _custom = time == TimeProvider.System ? null : time;

    public long Milliseconds =>
        _custom is null ? Environment.TickCount64 : (long)_custom.GetElapsedTime(0).TotalMilliseconds;
}
