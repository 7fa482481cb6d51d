using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Starting;

/// <summary>A server that a line of shell starts, with the functions of <c>run-case.sh</c>. It has a network and a
/// <c>/run</c> of its own, so it can use default and wildcard addresses. It reports readiness as it would to
/// systemd.</summary>
internal sealed class IsolatedServer : IAsyncDisposable
{
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(90);

    private readonly string _folder;
    private readonly Socket _notifications;
    private readonly Process _process;

    /// <param name="folder">The working directory. It is created, and deleted at the end.</param>
    public IsolatedServer(NodeProgram program, string line, string folder)
    {
        _folder = folder;
        _notifications = Listen(Path.Combine(folder, "notify"));
        string[] arguments =
        [
            Source("../../tools/in-network.sh"), "unshare", "--mount",
            "bash", Source("run-case.sh"), program.File, line, EtcdRelease.V35.Etcd,
        ];
        _process = Process.Start(new ProcessStartInfo("bash", arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = folder,
            Environment = { ["NOTIFY_SOCKET"] = Path.Combine(folder, "notify") },
        })!;
        Output = new ProcessOutput(_process);
    }

    public ProcessOutput Output { get; }

    public int ExitCode => _process.ExitCode;

    public static string Source(string name, [CallerFilePath] string caller = "") =>
        Path.Combine(Path.GetDirectoryName(caller)!, name);

    /// <summary>Opens a datagram socket at a path, or in the abstract namespace if the name starts with NUL.</summary>
    public static Socket Listen(string name)
    {
        if (name[0] != '\0')
            Directory.CreateDirectory(Path.GetDirectoryName(name)!);
        var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(name));
        return socket;
    }

    /// <summary>The next datagram, with one character per byte.</summary>
    public static async Task<string> ReceiveAsync(Socket socket)
    {
        byte[] datagram = new byte[16 * 1024];
        return Encoding.Latin1.GetString(datagram, 0, await socket.ReceiveAsync(datagram).WaitAsync(Deadline));
    }

    /// <summary>True once the server reports that it is ready; false if it exits instead.</summary>
    public async Task<bool> BecomesReadyAsync()
    {
        Task<string> state = ReceiveAsync(_notifications);
        if (await Task.WhenAny(state, _process.WaitForExitAsync()) != state)
        {
            Assert.True(File.Exists(Path.Combine(_folder, "started")), $"The set-up failed.\n{Output.Text}");
            return false;
        }

        Assert.True(state.IsCompletedSuccessfully, $"The server neither serves nor exits.\n{Output.Text}");
        Assert.Equal("READY=1", await state);
        return true;
    }

    /// <summary>The bodies of the health check and the member list; empty if a request fails.</summary>
    public async Task<string[]> QueryAsync()
    {
        string[] target = await File.ReadAllLinesAsync(Path.Combine(_folder, "ask-at"));
        string[] options = ["--silent", "--noproxy", "*", "--write-out", "\t", .. target[1..]];
        string[] user = Environment.IsPrivilegedProcess ? [] : ["--user", "--preserve-credentials"];
        ProgramRun run = await ProgramRun.StartAsync(
            "nsenter",
            [
                $"--target={_process.Id}", "--net", $"--wd={_folder}", .. user,
                "curl", .. options, $"{target[0]}/health",
                "--next", .. options, "--data", "{}", $"{target[0]}/v3/cluster/member/list",
            ]);
        return run.Output.Split('\t', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

    /// <summary>Signals the server, which may be the child of a supervisor, and waits for the end of both.</summary>
    public async Task StopAsync(string signal)
    {
        string child = (await ProgramRun.StartAsync("ps", ["-o", "pid=", "--ppid", $"{_process.Id}"])).Output.Trim();
        await ProgramRun.StartAsync("/bin/kill", [$"-{signal}", child.Length > 0 ? child : $"{_process.Id}"]);
        await _process.WaitForExitAsync().WaitAsync(Deadline);
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync().WaitAsync(Deadline);
        _process.Dispose();
        _notifications.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
