using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>Builds the Dockerfiles with buildah on local Debian and .NET base images. Checks the images' contents and
/// configuration, and that they run as non-root with a read-only root file system.</summary>
[Collection(nameof(BuiltImages))]
public sealed partial class ImageTests(BuiltImages images) : IClassFixture<BuiltImages>
{
    private static readonly string[] OfTheBase = ["/tmp", "/var/tmp", "/run/lock"];

    public static TheoryData<string> Names => ["node", "operator"];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task An_image_runs_as_non_root_and_has_the_expected_metadata(string name)
    {
        JsonObject config = await images.InspectAsync(name);

        Assert.Equal("65532:65532", config.Text("User"));
        Assert.Equal([$"/app/kv-{name}"], config.Texts("Entrypoint"));
        Assert.Equal(
            ["CMD", $"/app/kv-{name}", "probe"], config.Texts("Healthcheck", "Test").Take(3));
        Assert.Contains("DOTNET_EnableDiagnostics=0", config.Texts("Env"));
        Assert.Equal($"kv-{name}", config.Text("Labels", "org.opencontainers.image.title"));
        Assert.Equal("Apache-2.0", config.Text("Labels", "org.opencontainers.image.licenses"));
        Assert.NotEmpty(config.Text("Labels", "org.opencontainers.image.description")!);
        string chart = await File.ReadAllTextAsync(Path.Combine(ChartFiles.Operator, "Chart.yaml"));
        Assert.Contains(
            $"\nappVersion: \"{config.Text("Labels", "org.opencontainers.image.version")}\"\n", chart,
            StringComparison.Ordinal);
        Assert.DoesNotContain(config.Texts("Env"), each => SecretWords().IsMatch(each));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task An_image_has_its_program_and_no_sources(string name)
    {
        string app = Path.Combine(await images.MountAsync(name), "app");
        string[] files = Directory.GetFiles(app, "*", SearchOption.AllDirectories);

        long bytes = files.Sum(file => new FileInfo(file).Length);
        TestContext.Current.TestOutputHelper!.WriteLine($"kv-{name} adds {bytes >> 20} MiB to its base");
        Assert.Contains($"{app}/kv-{name}", files);
        Assert.DoesNotContain(files, file => Path.GetExtension(file) is ".cs" or ".csproj" or ".pdb");
    }

    /// <summary>Installers take them out with <c>docker cp</c>, which does not follow links.</summary>
    [Fact]
    public async Task The_programs_of_the_etcd_image_are_files()
    {
        string root = await images.MountAsync("node", variant: "-etcd");
        foreach (string name in new[] { "etcd", "etcdctl", "etcdutl" })
            Assert.True(new FileInfo($"{root}/usr/local/bin/{name}") is { Exists: true, LinkTarget: null }, name);
    }

    /// <summary>The tarball has the same files. To mend a failure, add the function to glibc.c.</summary>
    [Fact]
    public async Task The_programs_of_the_node_image_need_no_glibc_after_2_28()
    {
        string app = $"{await images.MountAsync("node")}/app";
        string[] files = [$"{app}/kv-node", $"{app}/backup/kv-backup", .. Directory.GetFiles($"{app}/backup", "*.so")];
        var timeout = TimeSpan.FromSeconds(60);

        string symbols = await Tool.RunAsync(new ProcessStartInfo("objdump", ["-T", .. files]), timeout);
        string headers = await Tool.RunAsync(new ProcessStartInfo("objdump", ["-p", files[0]]), timeout);

        Assert.Empty(NewerGlibc().Matches(symbols + headers).Select(match => match.Value));
        Assert.Matches(@"(?s)NEEDED +libpthread\..*NEEDED +libdl\..*NEEDED +librt\..*NEEDED +libc\.", headers);
    }

    /// <summary>Even with a writable root file system, the image's user may write only to the data volume and the base
    /// image's world-writable directories. The image must contain no build tools.</summary>
    [Theory]
    [InlineData("node", "/var/lib/kv")]
    [InlineData("operator", "")]
    public async Task Nothing_in_an_image_can_be_written_but_the_data(string name, string data)
    {
        string root = await images.MountAsync(name);
        // Ignore find's errors about directories that the user cannot enter, and so cannot write to.
        (_, string writable, _) = await Tool.TryAsync(
            new ProcessStartInfo(
                "/usr/sbin/chroot",
                ["--userspec=65532:65532", root, "/usr/bin/find", "/", "-xdev", "-writable", "-not", "-type", "l"]),
            TimeSpan.FromSeconds(60));

        Assert.Equal(
            data.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            writable.Split('\n', StringSplitOptions.RemoveEmptyEntries).Except(OfTheBase));
        Assert.Contains("/tmp\n", writable, StringComparison.Ordinal);
        Assert.False(Directory.Exists($"{root}/usr/share/dotnet/sdk"));
        Assert.Equal(name == "operator", Directory.Exists($"{root}/usr/share/dotnet/shared"));
    }

    [Fact]
    public async Task The_node_image_serves_with_a_read_only_root_file_system()
    {
        using var data = new TempDirectory();
        File.SetUnixFileMode(data.Path, (UnixFileMode)0x1FF);
        var address = IPAddress.Parse("127.0.0.9");
        string client = $"http://{address}:{TestPorts.Next(address)}";
        string peer = $"http://{address}:{TestPorts.Next(address)}";
        string[] command =
        [
            "/app/kv-node", "--name", "one", "--data-dir", "/var/lib/kv/data", "--listen-client-urls", client,
            "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", $"one={peer}",
        ];
        string root = await images.MountAsync("node");
        using Process node = BuiltImages.Start(root, data.Path, command);
        try
        {
            await UntilReadyAsync(node);
            string healthy = await Tool.RunAsync(
                BuiltImages.Command(root, null, "/app/kv-node", "probe", client + "/health"),
                TimeSpan.FromSeconds(20));
            Assert.Contains("\"health\":\"true\"", healthy, StringComparison.Ordinal);
        }
        finally
        {
            node.Kill(entireProcessTree: true);
            await node.WaitForExitAsync();
        }
    }

    [Theory]
    [InlineData("node", "node/Kv.Server")]
    [InlineData("operator", "operator/Kv.Operator")]
    public async Task An_image_has_an_SBOM_with_the_locked_packages(string name, string project)
    {
        JsonNode sbom =
            JsonNode.Parse(await File.ReadAllTextAsync($"{await images.MountAsync(name)}/app/sbom.cdx.json"))!;
        JsonNode locks =
            JsonNode.Parse(await File.ReadAllTextAsync($"{ChartFiles.Root}/{project}/packages.lock.json"))!;
        string[] listed = [.. sbom["components"]!.AsArray().Select(each => (string)each!["purl"]!)];

        Assert.Equal("CycloneDX", (string?)sbom["bomFormat"]);
        Assert.All(
            locks["dependencies"]!["net11.0"]!.AsObject().Where(each =>
                each.Value!["resolved"] is not null && !each.Key.StartsWith("Microsoft.", StringComparison.Ordinal)),
            each => Assert.Contains($"pkg:nuget/{each.Key}@{each.Value!["resolved"]}", listed));
        if (name != "node")
            return;
        Assert.Contains(listed, each => each.Contains("/nghttp2@1.", StringComparison.Ordinal));
        Assert.Equal(
            [SupplyChainTests.NodeRuntime, SupplyChainTests.NodeRuntime],
            listed.Where(each => each.Contains(".App.Runtime.", StringComparison.Ordinal))
                .Select(each => each.Split('@')[1]));
    }

    [Fact]
    public async Task The_operator_image_prints_its_CRDs()
    {
        string written = await Tool.RunAsync(
            BuiltImages.Command(await images.MountAsync("operator"), null, "/app/kv-operator", "crds"),
            TimeSpan.FromSeconds(20));

        Assert.Equal(4, YamlReader.Read(written).Count);
    }

    /// <summary>Without time zone data, a schedule with a time zone never runs.</summary>
    [Fact]
    public async Task The_operator_of_the_image_knows_time_zones()
    {
        string reported = await Tool.RunAsync(
            BuiltImages.Command(
                await images.MountAsync("operator"), null,
                "/app/kv-operator", "schedule", "30 3 * * *", "Asia/Tokyo"),
            TimeSpan.FromSeconds(20));

        Assert.Equal(3, reported.Split("T18:30:00Z\n").Length - 1);
    }

    [GeneratedRegex("(?i)token|secret|password|key")]
    private static partial Regex SecretWords();

    [GeneratedRegex(@"GLIBC_(2\.(29|[3-9]\d)|ABI).*")]
    private static partial Regex NewerGlibc();

    private static async Task UntilReadyAsync(Process node)
    {
        var lines = new Queue<string>();
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        while (await node.StandardError.ReadLineAsync(limit.Token) is { } line)
        {
            lines.Enqueue(line);
            if (line.Contains("ready to serve client requests", StringComparison.Ordinal))
                return;
        }

        Assert.Fail($"The node does not start:\n{string.Join('\n', lines)}");
    }
}
