using Kv.Operator.Planning;
using Kv.Operator.Tests.Docs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Runs install.sh with the real chart. Shell functions stand in for the registry and for Kubernetes, so
/// nothing uses the network.</summary>
[OutsideGate("ProductionValuesTests renders the chart with other image names and with pull secrets.")]
public sealed class RegistryTests : IDisposable
{
    private const string Ecr = "123456789012.dkr.ecr.eu-west-1.amazonaws.com";

    private const string Prelude =
        """
        helm package charts/kv-operator --destination "$HOME" > /dev/null
        sed "s/@RELEASE@/$RELEASE/; s/@ETCD_VERSION@/3.7.1/; s/@IMAGES@/kv-node:$RELEASE kv-operator:$RELEASE/" \
            release/install.sh > "$HOME/install.sh"
        cp release/registry.sh "$HOME"
        cd "$HOME"
        touch kv-{node,operator}-$RELEASE.oci.tar
        sha256sum kv-* > SHA256SUMS
        kubectl() { [[ $* != *'secret missing'* ]]; }
        skopeo() {
          case $1:${!#} in
            inspect:docker:*) echo 'manifest unknown' >&2; return 1 ;;
            copy:*) [ "$FAILS" != push ] && echo "${!#}" ;;
          esac
        }
        helm() {
          local word words=()
          [ "$1" = upgrade ] || { echo 'release: not found'; return 1; }
          [ "$FAILS:${!#}" != start:--wait ] || return 1
          for word in "${@:3}"; do [[ $word =~ ^--(reset|dry-run|wait) ]] || words+=("$word"); done
          command helm template "${words[@]}" --show-only templates/deployment.yaml
        }
        export -f kubectl skopeo helm
        """;

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("registry.test/you", "registry.test/you/kvoperator")]
    [InlineData("registry.test/any/path --flat", "registry.test/any/path")]
    [InlineData("docker.io/you", "docker.io/you")]
    public async Task The_chart_names_the_images_that_were_pushed(string arguments, string path) => Assert.Matches(
        $"(?s)//{path}/kv-node:.*//{path}/kv-operator:.*image: {path}/kv-operator:.*repository={path}/kv-node\n",
        await RunAsync($"bash install.sh {arguments}"));

    [Fact]
    public async Task One_pull_secret_serves_the_operator_and_its_pods() => Assert.Matches(
        "(?s)imagePullSecrets:\\s+- name: login.*IMAGE_PULL_SECRETS\\s+value: \"login\"",
        await RunAsync("bash install.sh registry.test --pull-secret=login"));

    [Theory]
    [InlineData("ghcr.io/you", "push", "write:packages")]
    [InlineData("ghcr.io/you", "start", "are private.*--pull-secret")]
    [InlineData("docker.io/you", "push", "may write to the account you")]
    [InlineData("docker.io/you/deeper", "", "^install.sh: Docker Hub allows only")]
    [InlineData(Ecr, "push", "repositories kvoperator/kv-node and kvoperator/kv-operator")]
    [InlineData(Ecr + " --flat", "push", "repositories kv-node and kv-operator")]
    [InlineData("registry.test --pull-secret --flat", "", "^install.sh: --pull-secret needs")]
    [InlineData("registry.test --pull-secret missing", "", "^install.sh: cannot read the Secret")]
    public async Task A_failure_has_advice_that_fits(string arguments, string fails, string advice) =>
        Assert.Matches(advice, await RunAsync($"! bash install.sh {arguments} 2>&1", fails));

    public void Dispose() => _folder.Dispose();

    private Task<string> RunAsync(string command, string fails = "") => DocShell.RunAsync(
        [(command, command)],
        Prelude,
        new Dictionary<string, string> { ["HOME"] = _folder.Path, ["RELEASE"] = Releases.Current, ["FAILS"] = fails },
        TimeSpan.FromMinutes(2));
}
