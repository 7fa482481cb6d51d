using System.Buffers.Binary;
using System.Text.RegularExpressions;

namespace Kv.Interop.Tests.Frames;

/// <summary>Describes what a server sends on one stream. DATA frames are described by how they divide the messages, and
/// not by their sizes, which depend on IDs and on the server's data.</summary>
internal sealed partial class StreamRecord
{
    private const int PrefixBytes = 5;
    private const int FrameBytesMax = 16 * 1024;
    private const string Large = "large messages, each in frames of its own";

    private readonly List<string> _lines = [];

    /// <summary>The bytes that have arrived of an incomplete message.</summary>
    private byte[] _partial = [];

    /// <summary>The number of complete messages since the last <see cref="TakeLines"/>.</summary>
    public int MessageCount { get; private set; }

    public bool HasEnded { get; private set; }

    public void OnHeaders(List<string> fields, bool endsStream)
    {
        string text = ParserWords().Replace(string.Join(" | ", fields), "$1: ...");
        _lines.Add($"{(endsStream ? "last headers" : "headers")}: {text}");
        HasEnded |= endsStream;
    }

    public void OnReset(uint code)
    {
        _lines.Add($"reset with code {code}");
        HasEnded = true;
    }

    public void OnData(byte[] payload, bool endsStream)
    {
        bool isContinued = _partial.Length > 0;
        _partial = [.. _partial, .. payload];
        while (_partial.Length >= PrefixBytes && _partial.Length >= FirstMessageBytes())
        {
            OnMessage(FirstMessageBytes(), isContinued);
            isContinued = false;
        }

        if (payload.Length == 0)
            _lines.Add("empty frame");
        if (endsStream)
            _lines.Add("end without trailers");
        HasEnded |= endsStream;
    }

    public List<string> TakeLines()
    {
        List<string> lines = [.. _lines, HasEnded ? "ended" : "still open"];
        _lines.Clear();
        MessageCount = 0;
        return lines;
    }

    // What a parser says about malformed input changes with the version of its library.
    [GeneratedRegex("(received message|unmarshalling request|malformed grpc-timeout): .*")]
    private static partial Regex ParserWords();

    private int FirstMessageBytes() => PrefixBytes + BinaryPrimitives.ReadInt32BigEndian(_partial.AsSpan(1));

    private void OnMessage(int bytes, bool isDivided)
    {
        string name = _partial[0] == 0 ? "message" : "compressed message";
        _partial = _partial[bytes..];
        MessageCount++;
        if (_partial.Length > 0)
            _lines.Add($"{name} that shares a frame with the next");
        else if (bytes <= FrameBytesMax)
            _lines.Add(isDivided ? $"{name} that is divided, although it fits into a frame" : name);
        else if (_lines is not [.., Large])
            _lines.Add(Large);
    }
}
