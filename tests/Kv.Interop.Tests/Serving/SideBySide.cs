using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Serving;

/// <summary>Runs one check on kv-node and on etcd at the same time, so that etcd confirms what it expects.</summary>
internal static class SideBySide
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    public static Task CheckAsync(Func<NodeProgram, TempDirectory, Task> check) =>
        Task.WhenAll(new[] { NodeProgram.Ours, NodeProgram.Etcd35 }.Select(async program =>
        {
            using var folder = new TempDirectory();
            try
            {
                await check(program, folder);
            }
            catch (Exception fault)
            {
                throw new InvalidOperationException($"{program} failed the check.", fault);
            }
        }));

    /// <summary>A lone member. These flags override the usual ones.</summary>
    public static NodeSettings Member(TempDirectory folder, string name, params string[] flags) => new(folder[name])
    {
        Name = name,
        Extra = flags,
    };

    public static NodeSettings With(this NodeSettings settings, params string[] flags) =>
        settings with { Extra = [.. settings.Extra, .. flags] };

    public static async Task<string> EtcdctlAsync(string endpoint, params string[] arguments)
    {
        ProgramRun run = await ProgramRun.StartAsync(
            EtcdRelease.V35.Etcdctl,
            [$"--endpoints={endpoint}", "--dial-timeout=20s", "--command-timeout=20s", .. arguments]);
        return run.MustSucceed().Output.Trim();
    }

    public static async Task MustSayAsync(this NodeProcess node, string text) =>
        Assert.True(await node.WaitForOutputAsync(text, WaitTimeout), node.Output);

    /// <summary>Writes ca.pem, cert.pem and key.pem, and returns the flags that serve clients with them.</summary>
    public static string[] WriteCertificate(TempDirectory folder, params string[] hosts)
    {
        var authority = new TestAuthority();
        File.WriteAllText(folder["ca.pem"], authority.Pem);
        authority.Issue("member", new TestCertificateOptions { Hosts = [.. hosts.Select(host => host.Split(':')[0])] })
            .WriteTo(folder["cert.pem"], folder["key.pem"]);
        return [$"--cert-file={folder["cert.pem"]}", $"--key-file={folder["key.pem"]}"];
    }
}
