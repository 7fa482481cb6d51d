using Kv.Memory;

namespace Kv.Grpc;

/// <summary>One call's reservation in the server's <see cref="CallBudget"/>. It is reused with the call object.
/// </summary>
internal sealed class CallReservation
{
    private CallBudget? _budget;
    private ConnectionLoad? _connection;
    private MemoryAccount? _account;
    private Upload? _upload;
    private GrpcMethod? _method;
    private bool _isCounted;
    private bool _awaitsRequest;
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
        _account = transport.Slot?.Memory; // the origin of an in-process call counts its request already
        _method = method;
        (_isCounted, _awaitsRequest) = (true, false);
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
        MemoryShare requests = (_account ??= new MemoryAccount(budget.Memory)).Requests;
        if (_method is { HasPriority: true })
            requests.Add(bytes);
        else if (!budget.TryHold(bytes, requests))
            return false;
        Interlocked.Add(ref _held, bytes);
        return true;
    }

    /// <inheritdoc cref="Upload.TryReceive"/>
    public bool TryReceive(long arrived, long length)
    {
        if (_budget is not { } budget)
            return true;
        Upload upload = _upload ??= new Upload(
            budget, _account ??= new MemoryAccount(budget.Memory), hasPriority: _method is { HasPriority: true });
        return upload.TryReceive(arrived, length);
    }

    /// <returns>The bytes that stay reserved, as if by <see cref="TryHold"/>.</returns>
    public long EndUpload()
    {
        if (_upload is null || Interlocked.Exchange(ref _upload, null) is not { } upload)
            return 0;
        long bytes = upload.End();
        Interlocked.Add(ref _held, bytes);
        return bytes;
    }

    /// <summary>Stops counting the call against the limit on calls until <see cref="TryResume"/>. Otherwise one client
    /// that sends only headers could use up that limit.</summary>
    public void AwaitRequest()
    {
        if (_awaitsRequest || !_isCounted || _budget is null || _method!.HasPriority)
            return;
        _awaitsRequest = true;
        _budget.Leave();
    }

    /// <summary>Returns false if the limit on calls was reached while the request arrived.</summary>
    public bool TryResume()
    {
        _awaitsRequest = _awaitsRequest && !_budget!.TryEnter();
        return !_awaitsRequest;
    }

    public void ReleaseBytes(long bytes)
    {
        if (_budget is null)
            return;
        Interlocked.Add(ref _held, -bytes);
        _account!.Requests.Add(-bytes);
    }

    /// <summary>Stops counting the call as one in flight. Otherwise one client that reads nothing could use up the
    /// limit on calls. The call's stream still counts in the budget.</summary>
    public void Leave()
    {
        if (!_isCounted)
            return;
        _isCounted = false;
        if (!_method!.HasPriority && !_awaitsRequest)
            _budget?.Leave();
        if (_method.HasBackpressure)
            _connection?.EndCall();
    }

    /// <summary>Releases all of the call's reservations.</summary>
    public void End()
    {
        if (_method is null)
            return;
        EndUpload();
        _account?.Requests.Add(-Interlocked.Exchange(ref _held, 0));
        Leave();
        (_method, _budget, _connection, _account) = (null, null, null, null);
    }
}
