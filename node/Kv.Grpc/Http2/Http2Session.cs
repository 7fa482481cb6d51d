using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Kv.Grpc.Wire;
using Microsoft.AspNetCore.Http;

namespace Kv.Grpc.Http2;

/// <summary>Wraps the nghttp2 session of one connection, which translates between bytes and streams. Not thread-safe:
/// only the connection's I/O loop may use it.</summary>
internal sealed unsafe class Http2Session : IDisposable
{
    private const int HeaderCountMax = 100;
    private const int FieldOverheadBytes = 32; // RFC 9113, 6.5.2: added to the size of each header
    private const int SmallHeadersBytes = 1024; // the connection's streams share the strings of ordinary headers

    // The budget learns of new streams only after a step, so a step must not open many.
    private const int ReceivedStepBytes = 4096;

    // etcd's Go client resets the stream of every KeepAliveOnce, and a busy client resets calls when their deadlines
    // expire. So the limit must be above the rate at which one connection is served. Resets are harmless, because
    // CallBudget bounds the work that the streams started. nghttp2's default is 33 per second.
    private const ulong ResetsPerSecondMax = 200_000;

    private static readonly nint Options = MakeOptions();

    private readonly Http2Connection _connection;
    private readonly SessionMemory _memory;
    private readonly HeaderStringCache _texts = new();
    private readonly FieldBlock _headers = new();
    private readonly FieldBlock _trailers = new();
    private readonly List<Http2Stream?> _streams = [];
    private readonly IdleStreams _idle;
    private readonly Stack<int> _freeSlots = new();
    private readonly List<int> _unread = [];
    private readonly List<int> _bodyFrames = [];
    private readonly FrameOutput _output = new();
    private readonly SendTurns _turns = new();
    private readonly StallCheck _stalls;
    private readonly GCHandle _self;
    private nint _session;

    /// <summary>The stream whose headers arrived last. It is cached because the next frame usually belongs to it.
    /// </summary>
    private Http2Stream? _current;
    private bool _areHeadersRead;

    /// <summary>The number of body bytes that <see cref="OnSendBody"/> writes next.</summary>
    private int _bodyBytes;

    /// <summary>Flow-control credit not yet returned to the connection's window, in bytes.</summary>
    private int _owed;

    public Http2Session(Http2Connection connection, SessionMemory memory, GrpcServerOptions options)
    {
        _connection = connection;
        _memory = memory;
        _idle = new IdleStreams(memory);
        _stalls = new StallCheck(connection.Slot);
        _self = GCHandle.Alloc(this);
        Nghttp2.Check(Nghttp2.NewServer(out _session, SessionCallbacks.Table, GCHandle.ToIntPtr(_self), Options));
        Nghttp2.Setting* settings = stackalloc Nghttp2.Setting[]
        {
            new() { Id = Nghttp2.MaxConcurrentStreams, Value = (uint)options.StreamsPerConnectionMax },
            new() { Id = Nghttp2.InitialWindowSize, Value = (uint)options.StreamWindowBytes },
            new() { Id = Nghttp2.MaxHeaderListSize, Value = GrpcServerOptions.HeadersMaxBytes },
            new() { Id = Nghttp2.NoRfc7540Priorities, Value = 1 },
        };
        Nghttp2.Check(Nghttp2.SubmitSettings(_session, 0, settings, 4));
        Nghttp2.Check(Nghttp2.SetWindow(_session, 0, 0, options.ConnectionWindowBytes));
        Closing = new GracefulClose(_session);
    }

    public GracefulClose Closing { get; }

    /// <summary>The streams that the latest input opened, in order.</summary>
    public List<Http2Stream> Begun { get; } = [];

    /// <summary>Whether the session has nothing more to read or write.</summary>
    public bool IsOver => Nghttp2.WantsRead(_session) == 0 && Nghttp2.WantsWrite(_session) == 0;

    /// <summary>The number of frames other than DATA that wait to be sent.</summary>
    public long QueuedFrames => (long)Nghttp2.QueuedFrames(_session);

    /// <summary>Whether <see cref="Send"/> has left work that only a thread of the pool may do.</summary>
    public bool HasMoreToSend => _turns.IsAnyReady(_session);

    /// <summary>Whether the session was disposed with so many streams that not all of them know it yet.</summary>
    public bool IsAbandoned { get; private set; }

    /// <summary>The exception that a callback threw, if any. It is fatal to the connection.</summary>
    public Exception? Fault { get; private set; }

    /// <summary>Feeds input to nghttp2 until it is used up or has opened enough calls.</summary>
    /// <returns>The number of bytes consumed. Negative if the connection must close because the client violates HTTP/2
    /// or floods the server.</returns>
    public long Receive(in ReadOnlySequence<byte> bytes, int callsEnough)
    {
        long taken = 0;
        foreach (ReadOnlyMemory<byte> segment in bytes)
        {
            for (int from = 0; from < segment.Length; from += ReceivedStepBytes)
            {
                int count = Math.Min(segment.Length - from, ReceivedStepBytes);
                fixed (byte* at = segment.Span[from..])
                {
                    if (Nghttp2.Receive(_session, at, (nuint)count) < 0)
                        return -1;
                }

                taken += count;
                if (Begun.Count >= callsEnough)
                    return taken;
            }
        }

        return taken;
    }

    /// <summary>Writes pending frames to the pipe, up to about the given number of bytes.</summary>
    /// <returns>The number of bytes written; negative if the connection must close.</returns>
    public int Send(PipeWriter output, int bytesMax)
    {
        if (_owed > 0)
        {
            _ = Nghttp2.ConsumeOfConnection(_session, (nuint)_owed);
            _owed = 0;
        }

        _output.Begin(output, bytesMax);
        while (!_output.IsFull)
        {
            if (_turns.IsOverdue)
                _turns.TryResume(_session);
            nint count = Nghttp2.Send(_session, out byte* bytes);
            if (count < 0)
                return -1;
            _output.Write(new ReadOnlySpan<byte>(bytes, (int)count));
            if (count == 0 && (_output.IsFull || !(ResetUnread() || _turns.TryResume(_session))))
                break;
        }

        _output.End();
        return _output.Written;
    }

    /// <summary>Handles the signals that the application raised for a stream.</summary>
    public void Take(Http2Stream stream, StreamSignals signals)
    {
        bool ends = (signals & StreamSignals.HasEnded) != 0;
        stream.HasEnded |= ends;
        if (stream.Slot >= _streams.Count || !ReferenceEquals(_streams[stream.Slot], stream))
        {
            // The stream has been closed in the meantime.
            if (ends)
            {
                _memory.Release(stream);
                _idle.KeepIfReusable(stream);
            }

            return;
        }

        if ((signals & StreamSignals.Resets) != 0)
        {
            _ = Nghttp2.SubmitReset(_session, 0, stream.Id, (uint)stream.ResetCode);
            return;
        }

        if (((signals & StreamSignals.HasRead) != 0 && stream.ResumeRequest()) || ends)
            Credit(stream);
        if ((signals & (StreamSignals.HasWritten | StreamSignals.HasEnded)) == 0)
            return;
        if (!stream.IsSubmitted)
        {
            Submit(stream, hasBody: !ends || stream.Response.HasBegun || stream.TrailerList.Count > 0);
        }
        else if (stream.IsDeferred)
        {
            stream.IsDeferred = false;
            _ = Nghttp2.ResumeData(_session, stream.Id);
        }
    }

    public void Ping() => _ = Nghttp2.SubmitPing(_session, 0, null);

    /// <summary>Tells the client why its connection is about to be closed.</summary>
    public void Dismiss()
    {
        ReadOnlySpan<byte> reason = "the client stopped reading or sending"u8;
        fixed (byte* text = reason)
        {
            _ = Nghttp2.SubmitGoAway(
                _session, 0, Nghttp2.LastStreamId(_session), Nghttp2.EnhanceYourCalm, text, (nuint)reason.Length);
        }
    }

    /// <inheritdoc cref="StallCheck.TryReset"/>
    public bool TryResetStalled() => _stalls.TryReset(_session, _streams);

    /// <inheritdoc cref="StallCheck.CheckPauses"/>
    public void CheckPauses(bool isSocketFull) => _stalls.CheckPauses(_session, _streams, isSocketFull);

    /// <summary>Aborts all streams and frees the session.</summary>
    public void Dispose()
    {
        if (_session == 0)
            return;
        Nghttp2.Delete(_session);
        _session = 0;
        _self.Free();
        _headers.Dispose();
        _trailers.Dispose();
        var open = new Queue<Http2Stream>(_streams.OfType<Http2Stream>());
        foreach (Http2Stream stream in open)
            LeaveToHandler(stream);
        long others = _memory.Close();
        var closer = new StreamCloser(open, () => _memory.Free(others));
        IsAbandoned = closer.IsPaced;
        _streams.Clear();
        _idle.Close();
        closer.Execute();
    }

    // nghttp2 calls the methods below through SessionCallbacks.

    public int Fail(Exception fault)
    {
        Fault = fault;
        return Nghttp2.CallbackFailure;
    }

    public void OnBeginHeaders(int streamId, bool isRequest)
    {
        _areHeadersRead = isRequest; // request trailers are ignored
        if (!isRequest)
            return;
        if (_idle.IsEmpty && _connection.Slot.IsCrowded)
        {
            _areHeadersRead = false;
            _connection.Slot.Memory.Streams.Part.OnRefused();
            _ = Nghttp2.SubmitReset(_session, 0, streamId, Nghttp2.RefusedStream);
            return;
        }

        _texts.Restart();

        _current = Rent(streamId);
        Nghttp2.Check(Nghttp2.SetStreamData(_session, streamId, _current.Slot + 1));
    }

    public void OnHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (!_areHeadersRead || _current is not { } stream)
            return;
        stream.HeaderBytes += name.Length + value.Length + FieldOverheadBytes;
        if (stream.HeaderBytes > GrpcServerOptions.HeadersMaxBytes || stream.RequestHeaders.Count >= HeaderCountMax)
            stream.HasTooManyHeaders = true;
        else if (name.Length == 0 || name[0] != (byte)':')
            stream.RequestHeaders.AddValue(_texts.Next(name), _texts.Next(value));
        else if (name.SequenceEqual(":path"u8))
            stream.Target = _texts.Next(value);
        else if (name.SequenceEqual(":method"u8))
            stream.Method = _texts.Next(value);
        else if (name.SequenceEqual(":authority"u8))
            stream.RequestHeaders.AddValue("host", _texts.Next(value));
        else if (name.SequenceEqual(":scheme"u8))
            stream.Scheme = _texts.Next(value);
    }

    public void OnData(int streamId, ReadOnlySpan<byte> bytes)
    {
        if (Find(streamId) is not { } stream)
            return;
        stream.Receive(bytes);
        _memory.UnreadBytes += bytes.Length;
    }

    /// <summary>Called when a complete frame has been received.</summary>
    public void OnFrame(int streamId, bool isHeaders, bool isLast)
    {
        if (Find(streamId) is not { } stream)
            return;
        if (isLast)
            stream.EndRequest();
        else if (!isHeaders && stream.TryFlushRequest())
            Credit(stream);
        if (isHeaders && _areHeadersRead)
            Begin(stream);
    }

    public void OnStreamClose(int streamId)
    {
        if (Find(streamId) is not { } stream)
            return;
        stream.Close(isGivenUp: !stream.HasEnded);
        _owed += LeaveToHandler(stream);
        if (ReferenceEquals(stream, _current))
            _current = null;
        Return(stream);
    }

    /// <summary>Returns the number of body bytes for the next DATA frame. Buffered bytes are not copied here; nghttp2
    /// calls <see cref="OnSendBody"/> to send them.</summary>
    public int OnReadBody(int slot, Span<byte> frame, ref uint flags)
    {
        Http2Stream stream = _streams[slot]!;
        PulledBytes? pulled = stream.Response.Pulled;
        int bytesMax = Math.Min(frame.Length, _output.FrameBytesMax);
        if (!stream.Response.TryRead(out long readyBytes, out bool isLast))
        {
            int copied = _turns.Pull(stream, pulled, frame[..bytesMax]);
            if (copied > 0)
            {
                stream.Response.CountInMessage(copied);
                OnProgress(stream);
            }

            return copied;
        }

        // A failed handler resets the stream and then completes its body. The client must not see a normal end.
        if (isLast && stream.IsReset)
        {
            stream.Response.SendNothing();
            return Nghttp2.Deferred;
        }

        int count = stream.Response.Divide((int)Math.Min(readyBytes, bytesMax), _bodyFrames);
        if (isLast && count == readyBytes)
        {
            flags |= Nghttp2.DataEnds;
            if (stream.TrailerList.Count > 0)
            {
                flags |= Nghttp2.DataEndsWithoutStream;
                _trailers.Set(status: 0, stream.TrailerList);
                Nghttp2.Check(Nghttp2.SubmitTrailer(_session, stream.Id, _trailers.Fields, (nuint)_trailers.Count));
            }

            StopRequest(stream);
        }

        _bodyBytes = count;
        if (count == 0)
            stream.Response.SendNothing();
        else
            flags |= Nghttp2.DataIsSentByUs;
        return count;
    }

    /// <summary>Writes directly from the stream's buffer. What nghttp2 takes for one DATA frame becomes a frame for
    /// each gRPC message.</summary>
    public int OnSendBody(int slot, ReadOnlySpan<byte> head)
    {
        if (_output.IsFull)
            return Nghttp2.WouldBlock;
        Http2Stream stream = _streams[slot]!;
        OnProgress(stream);
        _turns.OnBufferedSent(_bodyBytes);
        stream.Response.Send(_output, head, _bodyFrames);
        return 0;
    }

    private static nint MakeOptions()
    {
        Nghttp2.Check(Nghttp2.NewOption(out nint option));
        Nghttp2.SetNoAutoWindowUpdate(option, 1);
        Nghttp2.SetNoClosedStreams(option, 1);
        Nghttp2.SetResetRateMax(option, ResetsPerSecondMax, ResetsPerSecondMax);

        // nghttp2's HTTP validation rejects requests that Go servers accept: the etcd 3.4 client sometimes sends a URL
        // as :authority.
        Nghttp2.SetNoHttpMessaging(option, 1);
        return option;
    }

    private void OnProgress(Http2Stream stream)
    {
        stream.StalledChecks = stream.PausedChecks = 0;
        _connection.Slot.CountStep();
    }

    private Http2Stream? Find(int streamId)
    {
        if (_current is { } current && current.Id == streamId)
            return current;
        nint slot = Nghttp2.GetStreamData(_session, streamId);
        return slot == 0 ? null : _streams[(int)slot - 1];
    }

    private Http2Stream Rent(int id)
    {
        if (!_freeSlots.TryPop(out int slot))
        {
            slot = _streams.Count;
            _streams.Add(null);
        }

        Http2Stream stream = _idle.Take() ?? new Http2Stream(_connection);
        _memory.HeldBytes += SessionMemory.StreamBytes;
        stream.Begin(id, slot);
        _streams[slot] = stream;
        return stream;
    }

    private void Return(Http2Stream stream)
    {
        _streams[stream.Slot] = null;
        _freeSlots.Push(stream.Slot);
        _memory.HeldBytes -= SessionMemory.StreamBytes;
        if (stream.HasEnded)
            _idle.KeepIfReusable(stream);
    }

    private void Begin(Http2Stream stream)
    {
        if (stream.HeaderBytes > SmallHeadersBytes)
            _memory.Charge(stream, stream.HeaderBytes * sizeof(char));
        if (stream.Method is null || stream.Target is null)
        {
            _ = Nghttp2.SubmitReset(_session, 0, stream.Id, Nghttp2.ProtocolError);
        }
        else if (stream.HasTooManyHeaders)
        {
            stream.StatusCode = StatusCodes.Status431RequestHeaderFieldsTooLarge;
            stream.HasEnded = true;
            stream.EndResponse();
            Submit(stream, hasBody: false);
        }
        else
        {
            stream.SetTarget(stream.Target);
            stream.IsBegun = true;
            Begun.Add(stream);
        }
    }

    // A handler that still runs holds the stream and its unread bytes. Returns the number of those.
    private int LeaveToHandler(Http2Stream stream)
    {
        int owed = TakeOwed(stream);
        if (stream.HasEnded || !stream.IsBegun)
            _memory.Release(stream);
        else
            _memory.Charge(stream, SessionMemory.StreamBytes + owed);
        return owed;
    }

    private int TakeOwed(Http2Stream stream)
    {
        int owed = stream.TakeOwed();
        _memory.UnreadBytes -= owed;
        return owed;
    }

    // Returns flow-control credit for the bytes that have been read.
    private void Credit(Http2Stream stream)
    {
        int owed = TakeOwed(stream);
        if (owed > 0)
            _connection.Slot.CountStep();
        if (stream.IsRequestWhole)
            _owed += owed;
        else if (owed > 0)
            _ = Nghttp2.Consume(_session, stream.Id, (nuint)owed);
    }

    private void Submit(Http2Stream stream, bool hasBody)
    {
        stream.IsSubmitted = true;
        stream.Response.HoldsMessages = stream.ResponseHeaders["Content-Type"] == MessageFrame.ContentType;
        _headers.Set(stream.StatusCode, stream.ResponseHeaders);
        Nghttp2.BodySource body = SessionCallbacks.Body(stream);
        Nghttp2.Check(Nghttp2.SubmitResponse(
            _session, stream.Id, _headers.Fields, (nuint)_headers.Count, hasBody ? &body : null));
        if (!hasBody)
            StopRequest(stream);
    }

    // If the client is still sending, reset the stream after the whole response has been sent.
    private void StopRequest(Http2Stream stream)
    {
        if (!stream.IsRequestWhole)
            _unread.Add(stream.Id);
    }

    private bool ResetUnread()
    {
        if (_unread.Count == 0)
            return false;
        foreach (int id in _unread)
            _ = Nghttp2.SubmitReset(_session, 0, id, Nghttp2.NoError);
        _unread.Clear();
        return true;
    }
}
