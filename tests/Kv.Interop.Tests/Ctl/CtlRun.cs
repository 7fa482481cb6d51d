using System.Text;
using Kv.Ctl;
using Kv.Ctl.Terminals;
using Kv.Interop.Tests.Processes;
using Kv.Server.Crypto;
using Kv.Tools.Commands;

namespace Kv.Interop.Tests.Ctl;

/// <summary>One command of our etcdctl, run inside the test process.</summary>
internal sealed class CtlRun() : Terminal(new CertificateReader(), NodeCommands.Run), IDisposable
{
    private readonly CancellationTokenSource _interrupted = new();
    private readonly SemaphoreSlim _written = new(0);
    private readonly Lock _lock = new();
    private readonly List<byte> _output = [];
    private readonly List<byte> _errors = [];
    private ReadOnlyMemory<byte> _input;

    public Dictionary<string, string> Environment { get; } = [];

    public override IReadOnlyDictionary<string, string> Variables => Environment;

    public override CancellationToken Interrupted => _interrupted.Token;

    public Task<ProgramRun> Ended { get; private set; } = null!;

    public string Output => TextOf(_output);

    public static async Task<ProgramRun> RunAsync(IReadOnlyList<string> words, string input = "")
    {
        using var run = new CtlRun { Time = new FastTime() };
        return await run.Start(words, input).Ended;
    }

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public static async Task<string> AskAsync(string endpoints, string command) =>
        (await TryAsync(endpoints, "--command-timeout=30s --dial-timeout=30s " + command)).MustSucceed().Output;

    public static Task<ProgramRun> TryAsync(string endpoints, string command, string input = "") =>
        RunAsync(["--endpoints", endpoints, .. command.Split(' ')], input);

    public static CtlRun Begin(string endpoints, string command) =>
        new CtlRun().Start(["--endpoints", endpoints, "--dial-timeout=30s", .. command.Split(' ')]);

    /// <summary>Creates a link through which the real binary runs as etcdctl.</summary>
    public static string LinkIn(string folder) =>
        File.CreateSymbolicLink(Path.Combine(folder, "etcdctl"), NodeProgram.Ours.File).FullName;

    public CtlRun Start(IReadOnlyList<string> words, string input = "")
    {
        _input = Encoding.UTF8.GetBytes(input);
        Ended = Task.Run(async () =>
        {
            int code = await Etcdctl.RunAsync([.. words], this).WaitAsync(2 * ProgramRun.TimeMax);
            return new ProgramRun(string.Join(' ', words), code, Output, TextOf(_errors));
        });
        return this;
    }

    public async Task WaitForAsync(string text)
    {
        while (!Output.Contains(text, StringComparison.Ordinal))
            Assert.True(await _written.WaitAsync(ProgramRun.TimeMax), $"no \"{text}\" in:\n{Output}{TextOf(_errors)}");
    }

    public async Task<ProgramRun> InterruptAsync()
    {
        await _interrupted.CancelAsync();
        return await Ended;
    }

    public override void TrapSignals()
    {
    }

    public void Dispose() => _interrupted.Cancel();

    protected override void WriteOutput(ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
            _output.AddRange(bytes);
        _written.Release();
    }

    protected override void WriteError(ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
            _errors.AddRange(bytes);
    }

    protected override int Read(Span<byte> buffer)
    {
        int count = Math.Min(buffer.Length, _input.Length);
        _input.Span[..count].CopyTo(buffer);
        _input = _input[count..];
        return count;
    }

    protected override void SetEcho(bool isOn)
    {
    }

    private string TextOf(List<byte> bytes)
    {
        lock (_lock)
            return Encoding.UTF8.GetString([.. bytes]);
    }

    /// <summary>Shortens the deliberate waits of del and check perf. Timeouts do not use this clock.</summary>
    private sealed class FastTime : TimeProvider
    {
        private const int Speed = 50;

        public override long TimestampFrequency => base.TimestampFrequency / Speed;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime / Speed, period);
    }
}
