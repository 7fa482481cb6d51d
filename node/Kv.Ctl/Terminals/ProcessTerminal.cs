using System.Runtime.InteropServices;
using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Ctl.Terminals;

/// <summary>The terminal of this process. It bypasses <see cref="Console"/>, which ignores a closed pipe (so that
/// <c>watch | head</c> would never end) and sends escape sequences to terminals.</summary>
internal sealed class ProcessTerminal : Terminal, IDisposable
{
    private const int StandardInput = 0;
    private const int StandardOutput = 1;
    private const int StandardError = 2;

    private readonly CancellationTokenSource _interrupted = new();
    private readonly PosixSignalRegistration[] _signals;
    private volatile bool _isTrapping;
    private uint[]? _savedMode;

    public ProcessTerminal(ICertificateReader certificates, OfflineCommands offline)
        : base(certificates, offline) => _signals =
    [
        PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => OnSignal(signal, exitCode: 130)),
        PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => OnSignal(signal, exitCode: 143)),
    ];

    public override IReadOnlyDictionary<string, string> Variables { get; } = ProcessInput.Variables();

    public override CancellationToken Interrupted => _interrupted.Token;

    public override void TrapSignals() => _isTrapping = true;

    public override void IgnoreSystemAuthorities() => SystemAuthorities.Hide();

    public void Dispose()
    {
        Array.ForEach(_signals, signal => signal.Dispose());
        _interrupted.Dispose();
    }

    protected override void WriteOutput(ReadOnlySpan<byte> bytes)
    {
        int error = WriteAll(StandardOutput, bytes);
        if (error == Libc.BrokenPipe)
            throw new CommandException(ExitCode.BrokenPipe);
        if (error != 0)
            throw new CommandException(ExitCode.Error, $"write /dev/stdout: {Marshal.GetPInvokeErrorMessage(error)}");
    }

    protected override void WriteError(ReadOnlySpan<byte> bytes) => WriteAll(StandardError, bytes);

    protected override int Read(Span<byte> buffer)
    {
        while (true)
        {
            int count = (int)Libc.Read(StandardInput, buffer, buffer.Length);
            if (count >= 0)
                return count;
            if (!Libc.WaitToRetry(StandardInput, Libc.Readable))
                throw new CommandException(ExitCode.Error, $"read /dev/stdin: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    protected override void SetEcho(bool isOn)
    {
        uint[] mode = new uint[Libc.TerminalModeWords];
        if (isOn && Interlocked.Exchange(ref _savedMode, null) is { } saved)
        {
            _ = Libc.SetTerminalMode(StandardInput, 0, saved);
        }
        else if (!isOn && Libc.GetTerminalMode(StandardInput, mode) == 0)
        {
            _savedMode = [.. mode];
            mode[Libc.LocalFlagsIndex] &= ~Libc.Echo;
            _ = Libc.SetTerminalMode(StandardInput, 0, mode);
        }
    }

    /// <summary>Returns the error number, or 0.</summary>
    private static int WriteAll(int descriptor, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count = (int)Libc.Write(descriptor, bytes, bytes.Length);
            if (count >= 0)
                bytes = bytes[count..];
            else if (!Libc.WaitToRetry(descriptor, Libc.Writable))
                return Marshal.GetLastPInvokeError();
        }

        return 0;
    }

    private void OnSignal(PosixSignalContext signal, int exitCode)
    {
        SetEcho(true);
        signal.Cancel = _isTrapping;
        if (signal.Cancel)
            _interrupted.Cancel();
        else if (Environment.ProcessId == 1)
            Environment.Exit(exitCode); // A signal's default action does not apply to a container's first process.
    }
}
