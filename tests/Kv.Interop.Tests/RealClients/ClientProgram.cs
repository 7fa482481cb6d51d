using System.Runtime.CompilerServices;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.RealClients;

/// <summary>How to start one of the applications in <c>tests/clients</c>.</summary>
internal sealed record ClientProgram(string Name, string[] Command)
{
    /// <param name="scratch">A folder for the link through which kv-node acts as etcdctl.</param>
    public static async Task<ClientProgram[]> FindAllAsync(string scratch)
    {
        ProgramRun found = await ProgramRun.StartAsync("bash", [Source("../tools/get-clients.sh")]);
        string[] folders = found.MustSucceed().Output.Split('\n');
        string ownCtl = File.CreateSymbolicLink(Path.Combine(scratch, "etcdctl"), NodeProgram.Ours.File).FullName;
        return
        [
            new("npm-etcd3", ["env", $"NODE_PATH={folders[0]}/node_modules", "node", Source("npm-etcd3.js")]),
            new("python-etcd3", ["/usr/bin/python3", Source("python-etcd3.py")]),
            new("dotnet-etcd", ["dotnet", Path.Combine(folders[1], "DotnetClient.dll")]),
            new("etcdctl", ["env", $"CTL={EtcdRelease.V35.Etcdctl}", "bash", Source("etcdctl.sh")]),
            new("our-etcdctl", ["env", $"CTL={ownCtl}", "bash", Source("etcdctl.sh")]),
        ];
    }

    private static string Source(string name, [CallerFilePath] string path = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(path)!, "../../clients", name));
}
