namespace Kv.Grpc;

/// <summary>One call's reservation in the server's <see cref="CallBudget"/>. It is reused with the call object.
/// </summary>
internal sealed class CallReservation
{
    private CallBudget? _budget;
    private ConnectionLoad? _connection;
    private GrpcMethod? _method;
    private long _held;

    /// <summary>Whether the call has been admitted and has not ended.</summary>
    public bool IsActive => _method is not null;

    /// <summary>Returns false if the limit on concurrent calls has been reached.</summary>
    public bool TryBegin(CallBudget? budget, ConnectionLoad? connection, GrpcMethod method)
    {
        if (budget is not null && !method.HasPriority && !budget.TryEnter())
            return false;
        _budget = budget;
        _connection = connection;
        _method = method;
        if (method.HasBackpressure)
            connection?.BeginCall();
        return true;
    }

    /// <summary>Reserves bytes until they are released or the call ends. Returns false if they exceed the budget.
    /// Always succeeds for priority calls.</summary>
    public bool TryHold(long bytes)
    {
        if (_budget is not { } budget)
            return true;
        if (_method is { HasPriority: true })
            budget.Hold(bytes, _connection);
        else if (!budget.TryHold(bytes, _connection))
            return false;
        Interlocked.Add(ref _held, bytes);
        return true;
    }

    /// <summary>Reserves bytes that the call has already allocated, without checking the limits.</summary>
    public void Hold(long bytes)
    {
        if (_budget is not { } budget)
            return;
        budget.Hold(bytes, _connection);
        Interlocked.Add(ref _held, bytes);
    }

    public void ReleaseBytes(long bytes)
    {
        if (_budget is not { } budget)
            return;
        Interlocked.Add(ref _held, -bytes);
        budget.ReleaseBytes(bytes, _connection);
    }

    /// <summary>Releases all of the call's reservations.</summary>
    public void End()
    {
        if (_method is not { } method)
            return;
        long left = Interlocked.Exchange(ref _held, 0);
        if (left != 0)
            _budget!.ReleaseBytes(left, _connection);
        if (!method.HasPriority)
            _budget?.Leave();
        if (method.HasBackpressure)
            _connection?.EndCall();
        _method = null;
        _budget = null;
        _connection = null;
    }
}
