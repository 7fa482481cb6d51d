using Kv.Memory;

namespace Kv.Grpc;

/// <summary>One call's reservation in the server's <see cref="CallBudget"/>. It is reused with the call object.
/// </summary>
internal sealed class CallReservation
{
    private CallBudget? _budget;
    private ConnectionLoad? _connection;
    private MemoryShare? _requests;
    private GrpcMethod? _method;
    private bool _isCounted;
    private long _held;

    /// <summary>Whether the call has been admitted and has not ended.</summary>
    public bool IsActive => _method is not null;

    /// <summary>Returns false if the limit on concurrent calls has been reached.</summary>
    public bool TryBegin(CallBudget? budget, CallTransport transport, GrpcMethod method)
    {
        if (budget is not null && !method.HasPriority && !budget.TryEnter())
            return false;
        _budget = budget;
        _connection = transport.Load;
        _requests = transport.Slot?.Memory.Requests; // the origin of an in-process call counts its request already
        _method = method;
        _isCounted = true;
        if (method.HasBackpressure)
            _connection?.BeginCall();
        return true;
    }

    /// <summary>Reserves bytes until they are released or the call ends. Returns false if they exceed the budget.
    /// Always succeeds for priority calls.</summary>
    public bool TryHold(long bytes)
    {
        if (_budget is not { } budget)
            return true;
        _requests ??= new MemoryShare(budget.Memory.Requests);
        if (_method is { HasPriority: true })
            _requests.Add(bytes);
        else if (!budget.TryHold(bytes, _requests))
            return false;
        Interlocked.Add(ref _held, bytes);
        return true;
    }

    public void ReleaseBytes(long bytes)
    {
        if (_budget is null)
            return;
        Interlocked.Add(ref _held, -bytes);
        _requests!.Add(-bytes);
    }

    /// <summary>Stops counting the call as one in flight. Otherwise one client that reads nothing could use up the
    /// limit on calls. The call's stream still counts in the budget.</summary>
    public void Leave()
    {
        if (!_isCounted)
            return;
        _isCounted = false;
        if (!_method!.HasPriority)
            _budget?.Leave();
        if (_method.HasBackpressure)
            _connection?.EndCall();
    }

    /// <summary>Releases all of the call's reservations.</summary>
    public void End()
    {
        if (_method is null)
            return;
        _requests?.Add(-Interlocked.Exchange(ref _held, 0));
        Leave();
        (_method, _budget, _connection, _requests) = (null, null, null, null);
    }
}
