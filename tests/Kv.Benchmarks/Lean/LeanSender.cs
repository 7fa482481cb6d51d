using System.Buffers;
using Google.Protobuf;

namespace Kv.Benchmarks.Lean;

/// <summary>The sending half of a <see cref="LeanConnection"/>. What one scope of <see cref="FollowUps"/> sends goes
/// out in one write. Thread-safe.</summary>
internal sealed class LeanSender(Uri server, Action<string> onFault) : IFollowUp
{
    private const int FirstWindow = 65_535;

    private readonly Lock _lock = new();
    private readonly Frames _frames = new(server);
    private readonly Queue<Request> _waiting = new();
    private ArrayBufferWriter<byte> _filling = new();
    private ArrayBufferWriter<byte> _leaving = new();
    private Stream? _stream;
    private int _window = FirstWindow;
    private int _nextId = 1;
    private bool _isWriting;

    /// <param name="window">How much the server may send ahead, on the connection and on each stream.</param>
    public void Start(Stream stream, int window)
    {
        const byte InitialWindowSize = 4;
        lock (_lock)
        {
            _stream = stream;
            _filling.Write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
            byte[] setting = [0, InitialWindowSize, .. BitConverter.GetBytes(window).Reverse()];
            setting.CopyTo(Frames.Add(_filling, FrameType.Settings, flags: 0, stream: 0, setting.Length));
            Frames.AddNumber(_filling, FrameType.WindowUpdate, stream: 0, window - FirstWindow);
        }

        AddCredit(0);
    }

    /// <param name="register">Gets the call once it has its ID, before anything is sent.</param>
    public void Begin(LeanCall call, Action<LeanCall> register, string path, IMessage message, bool isLast)
    {
        lock (_lock)
        {
            call.Id = _nextId;
            _nextId += 2;
            register(call);
            _waiting.Enqueue(new Request(call.Id, path, message, isLast));
        }

        AddCredit(0);
    }

    public void Continue(LeanCall call, IMessage message)
    {
        lock (_lock)
            _waiting.Enqueue(new Request(call.Id, Path: null, message, IsLast: false));
        AddCredit(0);
    }

    /// <summary>Widens the connection's window. No call sends enough to fill that of its stream.</summary>
    public void AddCredit(int bytes)
    {
        lock (_lock)
        {
            _window += bytes;
            while (_stream is not null && _waiting.TryPeek(out Request? next) && next.Bytes <= _window)
            {
                _waiting.Dequeue();
                _window -= next.Bytes;
                if (next.Path is not null)
                    _frames.AddHeaders(_filling, next.Id, next.Path);
                Frames.AddMessage(_filling, next.Id, next.Message, next.Bytes, next.IsLast);
            }
        }

        FollowUps.Add(this);
    }

    public void Acknowledge(FrameType type, ReadOnlySpan<byte> payload)
    {
        lock (_lock)
            payload.CopyTo(Frames.Add(_filling, type, Frames.Acknowledges, stream: 0, payload.Length));
        FollowUps.Add(this);
    }

    public void SendNumber(FrameType type, int stream, int number)
    {
        lock (_lock)
            Frames.AddNumber(_filling, type, stream, number);
        FollowUps.Add(this);
    }

    void IFollowUp.RunHere() => _ = WriteAsync();

    void IFollowUp.HandOver() => _ = WriteAsync();

    private async Task WriteAsync()
    {
        try
        {
            for (bool isOwner = false; TryTake(isOwner); isOwner = true)
                await _stream!.WriteAsync(_leaving.WrittenMemory);
        }
        catch (Exception fault) when (fault is IOException or ObjectDisposedException)
        {
            onFault(fault.Message);
        }
    }

    private bool TryTake(bool isOwner)
    {
        lock (_lock)
        {
            if (_isWriting && !isOwner)
                return false;
            _leaving.ResetWrittenCount();
            (_filling, _leaving) = (_leaving, _filling);
            return _isWriting = _leaving.WrittenCount > 0;
        }
    }

    private sealed record Request(int Id, string? Path, IMessage Message, bool IsLast)
    {
        public int Bytes { get; } = LeanCall.PrefixBytes + Message.CalculateSize() is var bytes
            && bytes <= Frames.PayloadBytesMax
            ? bytes
            : throw new ArgumentException("A request must fit into one frame.");
    }
}
