using Kv.Ctl.Parsing;
using Microsoft.Win32.SafeHandles;

namespace Kv.Ctl.Terminals;

/// <summary>The terminal of another program that embeds etcdctl, on any operating system. That program owns the
/// signals.</summary>
internal sealed class ConsoleTerminal(
    IReadOnlyDictionary<string, string> variables,
    ICertificateReader certificates,
    OfflineCommands offline,
    CancellationToken interrupted) : Terminal(certificates, offline), IDisposable
{
    private readonly Stream _input = Console.OpenStandardInput();
    private readonly Stream _output = OpenOutput();
    private readonly Stream _error = Console.OpenStandardError();
    private volatile bool _hidesInput;
    private volatile bool _isTrapping;

    public override IReadOnlyDictionary<string, string> Variables => variables;

    public override CancellationToken Interrupted => interrupted;

    /// <summary>Whether the command cleans up after an interruption, and so must be awaited.</summary>
    public bool IsTrapping => _isTrapping;

    public override void TrapSignals() => _isTrapping = true;

    public void Dispose()
    {
        _input.Dispose();
        _output.Dispose();
        _error.Dispose();
    }

    protected override void WriteOutput(ReadOnlySpan<byte> bytes)
    {
        try
        {
            _output.Write(bytes);
        }
        catch (IOException)
        {
            throw new CommandException(ExitCode.BrokenPipe);
        }
    }

    protected override void WriteError(ReadOnlySpan<byte> bytes) => _error.Write(bytes);

    protected override void SetEcho(bool isOn) => _hidesInput = !isOn && !Console.IsInputRedirected;

    protected override int Read(Span<byte> buffer)
    {
        if (!_hidesInput)
            return _input.Read(buffer);
        char typed = Console.ReadKey(intercept: true).KeyChar;
        buffer[0] = unchecked((byte)(typed == '\r' ? '\n' : typed));
        return 1;
    }

    // Console's stream ignores a broken pipe, so "watch | head" would never exit. Write to a pipe directly instead.
    private static Stream OpenOutput()
    {
        if (OperatingSystem.IsWindows() || !Console.IsOutputRedirected)
            return Console.OpenStandardOutput();
        var pipe = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        if (!pipe.CanSeek)
            return pipe;
        pipe.Dispose();
        return Console.OpenStandardOutput();
    }
}
