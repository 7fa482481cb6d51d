using Kv.Ctl.Terminals;
using Kv.Server.Crypto;
using Kv.Tools.Commands;

namespace Kv.Node.Tests.Cli;

/// <summary>A terminal that hands each write of the standard output to the test.</summary>
internal sealed class MemoryTerminal() : Terminal(new CertificateReader(), NodeCommands.Run)
{
    public Action<ReadOnlySpan<byte>> OnOutput { get; init; } = _ => { };

    public override IReadOnlyDictionary<string, string> Variables { get; } = new Dictionary<string, string>();

    public override CancellationToken Interrupted => CancellationToken.None;

    public override void TrapSignals()
    {
    }

    protected override int Read(Span<byte> buffer) => 0;

    protected override void WriteOutput(ReadOnlySpan<byte> bytes) => OnOutput(bytes);

    protected override void WriteError(ReadOnlySpan<byte> bytes)
    {
    }

    protected override void SetEcho(bool isOn)
    {
    }
}
