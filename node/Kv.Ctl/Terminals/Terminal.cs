using System.Text;
using Kv.Ctl.Formats;
using Kv.Primitives;

namespace Kv.Ctl.Terminals;

/// <summary>The standard streams, variables and signals of a command. Tests replace it to run in-process.</summary>
internal abstract class Terminal(ICertificateReader certificates, OfflineCommands offline)
{
    private const int BatchLength = 32 * 1024;

    public abstract IReadOnlyDictionary<string, string> Variables { get; }

    /// <summary>Cancelled by SIGINT or SIGTERM after <see cref="TrapSignals"/>.</summary>
    public abstract CancellationToken Interrupted { get; }

    public ICertificateReader Certificates => certificates;

    public OfflineCommands Offline => offline;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Lets the command clean up after a signal. By default a signal ends the process at once.</summary>
    public abstract void TrapSignals();

    /// <summary>Says that the command trusts only the CAs in its flags. A process of its own then saves work.</summary>
    public virtual void IgnoreSystemAuthorities()
    {
    }

    public abstract void Write(ReadOnlySpan<byte> bytes);

    public void Write(string text) => Write(RawText.Encode(text).Span);

    public void WriteLine(string line = "") => Write(line + "\n");

    public void WriteLines(IEnumerable<string> lines)
    {
        var batch = new StringBuilder();
        foreach (string line in lines)
        {
            if (batch.Append(line).Append('\n').Length < BatchLength)
                continue;
            Write(batch.ToString());
            batch.Clear();
        }

        Write(batch.ToString());
    }

    public void WriteErrorLine(string line) => WriteError(RawText.Encode(line + "\n").Span);

    public void Log(string level, string message, JsonText fields) => WriteErrorLine(new JsonText()
        .Add("level", level).Add("ts", $"{Time.GetUtcNow():yyyy-MM-ddTHH:mm:ss.ffffff}Z").Add("logger", "etcd-client")
        .Add("msg", message).Merge(fields).ToString());

    /// <summary>Returns null if the input ends before a line feed.</summary>
    public string? ReadLine() => ReadThroughLineFeed() is [.. var line, '\n'] ? line : null;

    public byte[] ReadToEnd()
    {
        using var all = new MemoryStream();
        byte[] buffer = new byte[BatchLength];
        while (Read(buffer) is > 0 and int count)
            all.Write(buffer, 0, count);
        return all.ToArray();
    }

    public string ReadPassword() => ReadThroughLineFeed().TrimEnd('\r', '\n');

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

    protected abstract void WriteError(ReadOnlySpan<byte> bytes);

    protected abstract void SetEcho(bool isOn);

    // Unbuffered, so that the input after a password is left for a child process.
    private string ReadThroughLineFeed()
    {
        List<byte> line = [];
        Span<byte> next = [0];
        while (next[0] != '\n' && Read(next) > 0)
            line.Add(next[0]);
        return RawText.Decode([.. line]);
    }
}
