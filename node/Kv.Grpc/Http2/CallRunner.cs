using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Http;

namespace Kv.Grpc.Http2;

/// <summary>Queues the calls of one connection and runs their handlers, outside its I/O loop. A parked call is queued a
/// second time; see <see cref="WaitingCalls"/>. Thread-safe.</summary>
internal sealed class CallRunner(Http2Connection connection, CallApplication application)
{
    // A call that does not finish synchronously adds work to the thread pool, which also runs the peers' heartbeats.
    // While the pool has more queued items than this, such a call ends the connection's time slice.
    private const int PoolBacklogMax = 128;

    // While this many calls wait for a thread, input stays in the socket, where it costs no memory.
    private const int RunnableCallsMax = 256;

    private readonly ConcurrentQueue<Http2Stream> _begun = new();

    public bool HasCallsToRun => !_begun.IsEmpty;

    // While this is true, input is not read. Reading resumes because the threads that run the queued calls run the I/O
    // loop afterwards.
    public bool IsBehind => !_begun.IsEmpty && _begun.Count >= RunnableCallsMax;

    public void Queue(Http2Stream stream) => _begun.Enqueue(stream);

    /// <summary>Whether a new stream is a raw one that no other call is ahead of. Its response is then moments away.
    /// </summary>
    public bool WouldAnswerSoon(Http2Stream stream) => !HasCallsToRun && application.IsRawStream(stream.Target!);

    /// <summary>Runs calls until none is left. Returns false if the time slice ends before that.</summary>
    /// <param name="until">A value of <see cref="Environment.TickCount64"/>.</param>
    public bool Run(long until)
    {
        bool isHelped = false;
        while (_begun.TryDequeue(out Http2Stream? stream))
        {
            if (!isHelped && HasCallsToRun)
            {
                connection.Wake(); // this call may be slow, so let another thread run the rest
                isHelped = true;
            }

            FollowUps.HandOver();
            bool isAwaited = Run(stream);
            if (Environment.TickCount64 >= until || (isAwaited && ThreadPool.PendingWorkItemCount > PoolBacklogMax))
                return false;
        }

        return true;
    }

    /// <inheritdoc cref="IResumableStream.Resume"/>
    public void Resume(Http2Stream stream)
    {
        // The pool completes large batches, whose calls are cheaper when each connection runs its own together.
        if (FollowUps.IsCollecting && !Thread.CurrentThread.IsThreadPoolThread)
        {
            Run(stream);
            FollowUps.Add(connection);
            return;
        }

        Queue(stream);
        connection.Wake();
    }

    /// <summary>Starts a quick call that has arrived alone, on the pool thread that has read it. That
    /// takes less time than waking another thread. Any other call stays in the queue, because the socket is not read
    /// meanwhile.</summary>
    public void StartLoneCall()
    {
        if (_begun.Count != 1 || FollowUps.IsRunning || !Thread.CurrentThread.IsThreadPoolThread
            || !_begun.TryDequeue(out Http2Stream? stream))
        {
            return;
        }

        if (stream is not { HostContext: null or { WaitedFor: null }, Target: { } path }
            || !application.MayStartOnReader(path))
        {
            Queue(stream);
            return;
        }

        using FollowUps.Scope followUps = FollowUps.Collect();
        Run(stream, isOnReader: true);
        if (connection.HasWorkForLoop)
            FollowUps.Add(connection);
    }

    public void End(Http2Stream stream, GrpcCall call, Task answering)
    {
        Exception? fault = answering.Exception?.InnerException;
        application.DisposeContext(call, fault);
        if (fault is BadHttpRequestException bad && !stream.HasStarted)
            stream.StatusCode = bad.StatusCode;
        else if (!answering.IsCompletedSuccessfully) // a cancelled task has no exception
            call.Transport.Reset();

        stream.EndResponse();
        connection.Raise(stream, StreamSignals.HasEnded);
    }

    private static Task Refuse(Http2Stream stream)
    {
        stream.Reset((int)Nghttp2.RefusedStream); // tells the client that the call was not processed
        return Task.CompletedTask;
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever answering throws ends this request and no other.")]
    private bool Run(Http2Stream stream, bool isOnReader = false)
    {
        GrpcCall call = stream.HostContext ?? application.CreateContext(stream);
        call.IsOnReader = isOnReader;
        Task answering;
        try
        {
            answering = call.WaitedFor is not null ? call.Entry!.InvokeAsync(call)
                : connection.IsRefusingCalls ? Refuse(stream)
                : application.ProcessRequestAsync(call);
        }
        catch (Exception fault)
        {
            answering = Task.FromException(fault);
        }

        if (ReferenceEquals(answering, GrpcCall.Waiting))
            return false;
        if (answering.IsCompleted)
        {
            End(stream, call, answering);
            return false;
        }

        int callBytes = call is { Share.IsActive: true, Entry: RawUnaryEntry } ? 0 : SessionMemory.TypedCallBytes;
        if (callBytes != 0)
            connection.Slot.Memory.Streams.Add(callBytes);
        stream.Await(call, answering, callBytes);
        return true;
    }
}
