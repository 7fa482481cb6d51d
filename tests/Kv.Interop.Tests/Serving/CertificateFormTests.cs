using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Serving.SideBySide;

namespace Kv.Interop.Tests.Serving;

/// <summary>Certificates and keys as openssl and editors leave them.</summary>
public sealed class CertificateFormTests
{
    private const string Ec = "ec -pkeyopt ec_paramgen_curve:P-256";

    private static readonly string[] Flags =
    [
        "--cert-file=cert.pem", "--key-file=key.pem", "--trusted-ca-file=ca.pem", "--client-cert-auth",
        "--peer-cert-file=cert.pem", "--peer-key-file=key.pem", "--peer-trusted-ca-file=ca.pem",
        "--peer-client-cert-auth",
    ];

    [Theory]
    [InlineData("ed25519", "true")]
    [InlineData("ec -pkeyopt ec_paramgen_curve:P-521", @"sed -i 's/$/ \r/' cert.pem key.pem ca.pem")]
    [InlineData("rsa:2048", "sed -i 's/PRIVATE/RSA PRIVATE/' key.pem")]
    [InlineData(Ec, "openssl ec -in key.pem | sed 's/EC PRIVATE/ECDSA PRIVATE/' >new; mv new key.pem")]
    [InlineData(Ec, @"sed -i '/BEGIN/a Comment: renewed\n' cert.pem key.pem ca.pem")]
    [InlineData(Ec, "cat key.pem cert.pem ca.pem ca.key >all; cp all cert.pem; cp all key.pem")]
    [InlineData(Ec, "head -3 cert.pem >>ca.pem; sed -i 's/CERTIFICATE/X509 &/' ca.pem")]
    public Task What_etcd_accepts_is_accepted(string algorithm, string edit) => CheckAsync(async (program, folder) =>
    {
        NodeSettings settings = Secured(folder, "a");
        await IssueAsync(folder, algorithm, edit, settings);
        await using NodeProcess node = await NodeProcess.StartAsync(program, settings);
        await PutAsync(folder, node);
    });

    [Theory]
    [InlineData("TLS1.2")]
    [InlineData("TLS1.3")]
    public async Task Ed25519_keys_work_between_peers_and_can_be_replaced(string version)
    {
        using var folder = new TempDirectory();
        NodeSettings a = Secured(folder, "a");
        NodeSettings b = Secured(folder, "b");
        string[] flags = [$"--initial-cluster=a={a.PeerUrl},b={b.PeerUrl}", $"--tls-max-version={version}"];
        await IssueAsync(folder, "ed25519", "true", a, b);
        await using var etcd = NodeProcess.Launch(NodeProgram.Etcd35, b.With(flags));
        await using NodeProcess ours = await NodeProcess.StartAsync(NodeProgram.Ours, a.With(flags));
        await PutAsync(folder, ours);
        await etcd.MustSayAsync("established TCP streaming connection with remote peer\",\"stream-writer-type");

        await IssueAsync(folder, "ed25519", "true", a, b);
        await EtcdctlAsync($"https://{ours.Endpoint}", [.. Credentials(folder), "get", "k", "--consistency=s"]);
    }

    [Fact]
    public async Task An_ed25519_key_of_another_certificate_is_rejected()
    {
        using var folder = new TempDirectory();
        NodeSettings settings = Secured(folder, "a");
        await IssueAsync(folder, "ed25519", "cp ca.key key.pem", settings);
        await using NodeProcess node = await NodeProcess.StartToFailAsync(NodeProgram.Ours, settings);
        Assert.Contains("private key does not match public key", node.Output);
    }

    [Fact]
    public async Task An_intermediate_CA_of_the_system_completes_a_chain_to_the_named_root()
    {
        using var folder = new TempDirectory();
        Dictionary<string, string> system = new() { ["SSL_CERT_FILE"] = folder["issuer.pem"] };
        NodeSettings settings = Secured(folder, "a") with { Environment = system };
        await IssueAsync(folder, Ec, "openssl x509 -in cert.pem >leaf.pem; mv leaf.pem cert.pem", settings);
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, settings);

        // Debian's etcdctl sends no intermediate CA, and finds none but the member's.
        await PutAsync(folder, node);
    }

    [Fact]
    public async Task Our_etcdctl_completes_both_chains_with_an_intermediate_CA_of_the_system()
    {
        using var folder = new TempDirectory();
        NodeSettings settings = Secured(folder, "a");
        await IssueAsync(folder, Ec, "openssl x509 -in cert.pem >leaf.pem; mv leaf.pem cert.pem", settings);
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        string[] put = ["etcdctl", $"--endpoints=https://{node.Endpoint}", .. Credentials(folder), "put", "k", "v"];

        // The member neither sends the intermediate CA nor knows it. A root of the system would complete nothing.
        ProgramRun[] runs = await Task.WhenAll(PutWithAsync("issuer.pem"), PutWithAsync("ca.pem"));

        Assert.Equal("OK\n", runs[0].MustSucceed().Output);
        Assert.Contains("unknown authority", runs[1].Errors);

        Task<ProgramRun> PutWithAsync(string installed) => ProgramRun.StartAsync(
            NodeProgram.Ours.File,
            put,
            environment: new Dictionary<string, string> { ["SSL_CERT_FILE"] = folder[installed] });
    }

    [Fact]
    public async Task A_mirror_trusts_the_CAs_of_the_system_for_a_destination_without_a_CA_file()
    {
        using var folder = new TempDirectory();
        NodeSettings settings = Secured(folder, "a");
        await IssueAsync(folder, Ec, "true", settings);
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        await PutAsync(folder, node);
        string endpoint = $"https://{node.Endpoint}";

        // The watch ends itself at its first event. The mirror goes on until it is stopped.
        string script = $"""
            "$@" make-mirror {endpoint} --prefix k --dest-prefix copy --dest-insecure-transport=false \
                --dest-cert '{folder["cert.pem"]}' --dest-key '{folder["key.pem"]}' &
            "$@" watch copy --rev 1 -- sh -c 'kill $PPID'
            kill $!
            """;
        ProgramRun run = await ProgramRun.StartAsync(
            "sh",
            ["-c", script, "sh", NodeProgram.Ours.File, "etcdctl", $"--endpoints={endpoint}", .. Credentials(folder)],
            environment: new Dictionary<string, string> { ["SSL_CERT_FILE"] = folder["ca.pem"] });

        Assert.Equal("PUT\ncopy\nv\n", run.MustSucceed().Output);
    }

    private static NodeSettings Secured(TempDirectory folder, string name) =>
        Member(folder, name, Flags) with { ClientScheme = "https", PeerScheme = "https" };

    private static string[] Credentials(TempDirectory folder) =>
        [$"--cacert={folder["ca.pem"]}", $"--cert={folder["cert.pem"]}", $"--key={folder["key.pem"]}"];

    private static Task<string> PutAsync(TempDirectory folder, NodeProcess node) =>
        EtcdctlAsync($"https://{node.Endpoint}", [.. Credentials(folder), "put", "k", "v"]);

    // Only the root is trusted, so each side must send the intermediate certificate.
    private static async Task IssueAsync(
        TempDirectory folder, string algorithm, string edit, params NodeSettings[] members)
    {
        string names = string.Concat(members
            .SelectMany(member => new[] { member.ClientAddress, member.PeerAddress })
            .Select(address => $",IP:{address.Split(':')[0]}"));
        string script = $"""
            cd '{folder.Path}'
            issue='openssl req -x509 -nodes -newkey {algorithm}'
            $issue -subj /CN=root -keyout ca.key -out ca.pem
            $issue -subj /CN=issuer -keyout issuer.key -out issuer.pem -CA ca.pem -CAkey ca.key
            $issue -subj /CN=member -keyout key.pem -out cert.pem -CA issuer.pem -CAkey issuer.key \
                -addext subjectAltName=IP:127.0.0.1{names}
            cat issuer.pem >>cert.pem
            {edit}
            """;
        (await ProgramRun.StartAsync("sh", ["-ec", script])).MustSucceed();
    }
}
