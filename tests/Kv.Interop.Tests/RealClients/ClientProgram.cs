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

    /// <summary>Finds the applications in <c>tests/clients/plain</c>.</summary>
    public static async Task<ClientProgram[]> FindPlainAsync()
    {
        string npm = await FolderAsync("get-npm-package.sh", "etcd3", "1.1.2");
        string gem = await FolderAsync("get-etcdv3.sh");
        return
        [
            new("npm-etcd3", ["env", $"NODE_PATH={npm}/node_modules", "node", Source("plain/npm-etcd3.js")]),
            new("python-etcd3", ["/usr/bin/python3", Source("plain/python-etcd3.py")]),
            new("ruby-etcdv3", ["ruby", "-I", $"{gem}/lib", Source("plain/ruby-etcdv3.rb")]),
        ];
    }

    public static async Task<ClientProgram> FindErlangAsync()
    {
        string[] folders = (await FolderAsync("get-eetcd.sh")).Split('\n');
        return new("eetcd", ["env", $"ERL_LIBS={folders[1]}", $"{folders[0]}/escript", Source("eetcd.escript")]);
    }

    private static async Task<string> FolderAsync(string tool, params string[] arguments) =>
        (await ProgramRun.StartAsync("bash", [Source($"../tools/{tool}"), .. arguments])).MustSucceed().Output.Trim();

    private static string Source(string name, [CallerFilePath] string path = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(path)!, "../../clients", name));
}
