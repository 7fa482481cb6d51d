using System.Diagnostics;
using System.Runtime.CompilerServices;
using Kv.Backup;
using Kv.Backup.Cli;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using Microsoft.AspNetCore.Http;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>A place for objects that the tests of one class share. Each test uses a folder of its own.</summary>
public abstract class StoreServer : IAsyncLifetime
{
    public const string Bucket = "backups";

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private Process? _process;
    private ProcessOutput? _output;
    private int _folders;

    /// <summary>"host:port".</summary>
    public string Address { get; protected set; } = Loopback.NextAddress();

    public abstract string Scheme { get; }

    public virtual Dictionary<string, string> Credentials => [];

    /// <summary>Well-formed credentials that the server rejects, and part of its message.</summary>
    public virtual (Dictionary<string, string> Variables, string Error) WrongCredentials =>
        throw new NotSupportedException();

    /// <summary>The server's response if it has no room; its message contains "no room".</summary>
    public virtual IResult Full => throw new NotSupportedException();

    protected TempDirectory Data { get; } = new();

    public virtual string NewFolder() => $"test{Interlocked.Increment(ref _folders)}/";

    public virtual string UrlOf(string key) => $"{Scheme}://{Bucket}/{key}";

    /// <param name="service">The URL of a proxy; null for the server itself.</param>
    public virtual StoreSettings SettingsFor(string? service = null) =>
        new() { Endpoint = service ?? $"http://{Address}", Variables = Credentials.GetValueOrDefault };

    public virtual string[] Flags(string prefix = "", string? service = null) =>
        [$"--{prefix}s3-endpoint={SettingsFor(service).Endpoint}"];

    public IObjectStore Open(StoreSettings? settings = null, string bucket = Bucket) =>
        new StoreLocation(Scheme, bucket, "").Open(settings ?? SettingsFor(), new BackupFormats());

    public abstract ValueTask InitializeAsync();

    public virtual async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            _process.Kill(entireProcessTree: true);
            await _process.WaitForExitAsync();
            _process.Dispose();
        }

        Data.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Runs a script of tests/tools, and returns the folder that it prints.</summary>
    protected static async Task<string> GetToolAsync(string script, [CallerFilePath] string source = "") =>
        (await ProgramRun.StartAsync("bash", [Path.GetFullPath($"{source}/../../../../tools/{script}")]))
        .MustSucceed().Output.Trim();

    protected string Host => Address.Split(':')[0];

    protected string Port => Address.Split(':')[1];

    /// <summary>Starts the server, and repeats <paramref name="prepare"/> until it succeeds.</summary>
    protected async Task StartAsync(ProcessStartInfo start, Func<Task> prepare)
    {
        (start.RedirectStandardOutput, start.RedirectStandardError, start.WorkingDirectory) = (true, true, Data.Path);
        _process = Process.Start(start)!;
        _output = new ProcessOutput(_process);
        long began = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (await Record.ExceptionAsync(prepare) is { } fault)
        {
            Assert.True(
                !_process.HasExited && Stopwatch.GetElapsedTime(began) < StartTimeout, $"{fault}\n{_output.Text}");
            await timer.WaitForNextTickAsync();
        }
    }
}

/// <summary>A folder on this machine.</summary>
public sealed class VolumeServer : StoreServer
{
    public override string Scheme => "file";

    public override string NewFolder() => $"{Data.Path[1..]}/{base.NewFolder()}";

    public override string UrlOf(string key) => $"file:///{key}";

    public override ValueTask InitializeAsync() => ValueTask.CompletedTask;
}
