using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Docs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Runs publish.sh in a copy of the checkout, without buildah. Shell functions stand in for the programs that
/// would use the network.</summary>
[OutsideGate("ProductionValuesTests renders the chart with other image names.")]
public sealed class PublishTests : IDisposable
{
    private const string Prelude =
        """
        cp -r release charts crds Directory.Build.props "$HOME"
        mkdir -p "$HOME"/{bin,artifacts/release}
        cd "$HOME/artifacts/release"
        touch kv-{node,operator}-$RELEASE.oci.tar kv-node-$RELEASE-etcd.oci.tar kv-operator-$RELEASE.tgz
        sha256sum kv-* > SHA256SUMS
        : > "$HOME/release/audit.sh"
        for program in skopeo cosign syft; do ln -s /bin/true "$HOME/bin/$program"; done
        PATH=$HOME/bin:$HOME/release:$PATH
        buildah() { return 127; }
        skopeo() { [[ ${!#} != */denied/* ]] && echo sha256:1 > "$4" && echo "${!#}"; }
        helm() { if [ "$1" = push ]; then echo 'Digest: sha256:2'; else command helm "$@"; fi; }
        export -f buildah skopeo helm
        """;

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("registry.test/you", "registry.test/you/kvoperator", true)]
    [InlineData("registry.test/any/path/ --flat", "registry.test/any/path", true)]
    [InlineData("docker.io/you", "docker.io/you", false)]
    public async Task The_manifests_name_the_images_that_were_pushed(string arguments, string path, bool hasCharts)
    {
        string output = await RunAsync($"publish.sh {arguments}; grep -F {path} install.yaml digests.txt");

        Assert.Matches(
            $"(?s)//{path}/kv-node:.*//{path}/kv-operator:.*image: {path}/kv-operator:.*repository={path}/kv-node\n",
            output);
        Assert.Equal(hasCharts, output.Contains($"{path}/charts/kv-operator@", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("! publish.sh you", "is not a registry")]
    [InlineData("! publish.sh ghcr.io/denied", "write:packages")]
    [InlineData("echo >> kv-operator-$RELEASE.oci.tar; ! publish.sh registry.test", "^.*does not match its checksum")]
    public async Task A_failure_has_advice_that_fits(string command, string advice) =>
        Assert.Matches(advice, await RunAsync($"{command} 2>&1"));

    public void Dispose() => _folder.Dispose();

    private Task<string> RunAsync(string command) => DocShell.RunAsync(
        [(command, command)],
        Prelude,
        new Dictionary<string, string> { ["HOME"] = _folder.Path, ["RELEASE"] = Releases.Current },
        TimeSpan.FromMinutes(2));
}
