using Kv.Ctl.Terminals;
using Kv.Server.Crypto;
using Kv.Tools.Commands;

namespace Kv.Node.Tests.Cli;

/// <summary>A terminal that reads from memory, and hands each write of the standard output to the test.</summary>
internal sealed class MemoryTerminal() : Terminal(new CertificateReader(), NodeCommands.Run)
{
    /// <summary>The input that the command has not read from the system.</summary>
    public ReadOnlyMemory<byte> Input { get; set; }

    /// <summary>A pipe may return less than it is asked for.</summary>
    public int ReadBytesMax { get; init; } = int.MaxValue;

    public int ReadCount { get; private set; }

    public Action<ReadOnlySpan<byte>> OnOutput { get; init; } = _ => { };

    public override IReadOnlyDictionary<string, string> Variables { get; } = new Dictionary<string, string>();

    public override CancellationToken Interrupted => CancellationToken.None;

    public override void TrapSignals()
    {
    }

    protected override int Read(Span<byte> buffer)
    {
        int count = Math.Min(Math.Min(buffer.Length, ReadBytesMax), Input.Length);
        Input.Span[..count].CopyTo(buffer);
        Input = Input[count..];
        ReadCount++;
        return count;
    }

    protected override void WriteOutput(ReadOnlySpan<byte> bytes) => OnOutput(bytes);

    protected override void WriteError(ReadOnlySpan<byte> bytes)
    {
    }

    protected override void SetEcho(bool isOn)
    {
    }
}
