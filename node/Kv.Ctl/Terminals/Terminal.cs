using System.Buffers;
using Kv.Ctl.Formats;
using Kv.Primitives;

namespace Kv.Ctl.Terminals;

/// <summary>The standard streams, variables and signals of a command. Tests replace it to run in-process.</summary>
internal abstract class Terminal(ICertificateReader certificates, OfflineCommands offline)
{
    private const int ReadBytesMax = 32 * 1024;

    private readonly Lock _printing = new();
    private readonly byte[] _input = GC.AllocateUninitializedArray<byte>(ReadBytesMax);

    // The part of _input that has been read from the system, but not yet by the command.
    private ReadOnlyMemory<byte> _unread;

    public abstract IReadOnlyDictionary<string, string> Variables { get; }

    /// <summary>Cancelled by SIGINT or SIGTERM after <see cref="TrapSignals"/>.</summary>
    public abstract CancellationToken Interrupted { get; }

    public ICertificateReader Certificates => certificates;

    public OfflineCommands Offline => offline;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    private TextOutput Output => field ??= new TextOutput(WriteOutput);

    private TextOutput Errors => field ??= new TextOutput(WriteError);

    /// <summary>Lets the command clean up after a signal. By default a signal ends the process at once.</summary>
    public abstract void TrapSignals();

    /// <summary>Says that the command trusts only the CAs in its flags. A process of its own then saves work.</summary>
    public virtual void IgnoreSystemAuthorities()
    {
    }

    /// <summary>Streams to the standard output, and has sent everything when it returns. Concurrent watches print too,
    /// so nothing else is printed in the meantime.</summary>
    public void Print(Action<TextOutput> write) => Print(Output, write);

    public void Write(string text) => Print(output => output.Append(text));

    public void WriteLine(string line = "") => WriteLines([line]);

    public void WriteLines(IEnumerable<string> lines) => Print(output =>
    {
        foreach (string line in lines)
            output.Append(line).EndLine();
    });

    public void WriteErrorLine(string line) => Print(Errors, output => output.Append(line).EndLine());

    public void Log(string level, string message, Func<JsonWriter, JsonWriter> fields) => Print(Errors, output =>
    {
        new JsonWriter(output).Object(fields, (json, fields) => fields(json
            .Add("level", level).Add("ts", $"{Time.GetUtcNow():yyyy-MM-ddTHH:mm:ss.ffffff}Z")
            .Add("logger", "etcd-client").Add("msg", message)));
        output.EndLine();
    });

    /// <summary>Returns null if the input ends before a line feed. It may read ahead.</summary>
    public string? ReadLine() =>
        ReadThroughLineFeed(ReadBytesMax) is [.. var line, (byte)'\n'] ? RawText.Decode(line) : null;

    public byte[] ReadToEnd()
    {
        using var all = new MemoryStream();
        for (; HasInput(ReadBytesMax); _unread = default)
            all.Write(_unread.Span);
        return all.ToArray();
    }

    /// <summary>Reads single bytes, so that the input after the password is left for another process.</summary>
    public string ReadPassword() => RawText.Decode(ReadThroughLineFeed(readBytesMax: 1)).TrimEnd('\r', '\n');

    public string AskPassword(string prompt)
    {
        SetEcho(false);
        try
        {
            Write(prompt);
            return ReadPassword();
        }
        finally
        {
            SetEcho(true);
            WriteLine();
        }
    }

    protected abstract int Read(Span<byte> buffer);

    protected abstract void WriteOutput(ReadOnlySpan<byte> bytes);

    protected abstract void WriteError(ReadOnlySpan<byte> bytes);

    protected abstract void SetEcho(bool isOn);

    private void Print(TextOutput output, Action<TextOutput> write)
    {
        lock (_printing)
        {
            write(output);
            output.Flush();
        }
    }

    private ReadOnlySpan<byte> ReadThroughLineFeed(int readBytesMax)
    {
        var line = new ArrayBufferWriter<byte>();
        while (line.WrittenSpan is not [.., (byte)'\n'] && HasInput(readBytesMax))
        {
            int length = _unread.Span.IndexOf((byte)'\n') is >= 0 and int index ? index + 1 : _unread.Length;
            _unread[..length].CopyTo(line.GetMemory(length));
            line.Advance(length);
            _unread = _unread[length..];
        }

        return line.WrittenSpan;
    }

    /// <summary>Reads more if nothing is left. Returns false at the end of the input.</summary>
    private bool HasInput(int readBytesMax)
    {
        if (_unread.IsEmpty)
            _unread = _input.AsMemory(0, Read(_input.AsSpan(0, readBytesMax)));
        return !_unread.IsEmpty;
    }
}
