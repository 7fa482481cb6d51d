using System.Text;
using Kv.Interop.Tests.Matrix.Volumes;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>A member on a <see cref="FaultyVolume"/>, with the output of all its starts.</summary>
internal sealed class MatrixMember : IAsyncDisposable
{
    private static readonly NodeSettings Template = new("");

    private readonly Site _site;
    private readonly StringBuilder _output = new();

    public MatrixMember(Site site, int number, int count, Inode content)
    {
        _site = site;
        Number = number;
        Volume = new FaultyVolume(Path.Combine(site.Folder, $"m{number}"), content);
        Settings = Template with
        {
            Name = $"m{number}",
            DataDirectory = Path.Combine(Volume.Path, Target.DataPath),
            ClientAddress = $"127.0.0.1:{2370 + number}",
            PeerAddress = $"127.0.0.1:{2380 + number}",
            InitialCluster = string.Join(
                ',', Enumerable.Range(0, count).Select(each => $"m{each}=http://127.0.0.1:{2380 + each}")),
        };
        Client = new MemberClient(site, Settings.ClientAddress);
    }

    public int Number { get; }

    public FaultyVolume Volume { get; }

    public NodeSettings Settings { get; }

    public MemberClient Client { get; }

    public NodeProcess? Process { get; private set; }

    public string Output => $"{_output}{Process?.Output}";

    public void Start(NodeProgram program, IEnumerable<string> flags)
    {
        string[] extra = ["--heartbeat-interval=100", "--election-timeout=500", "--bcrypt-cost=4", .. flags];
        Client.Token = null;
        Process = _site.Inside(() => NodeProcess.Launch(program, Settings with { Extra = extra }));
    }

    public async Task KillAsync()
    {
        if (Process is not { } process)
            return;
        await process.KillAsync();
        _output.AppendLine(process.Output).Append("--- exit code ").Append(process.ExitCode).AppendLine();
        Process = null;
        await process.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Client.Dispose();
        Volume.Dispose();
    }
}
