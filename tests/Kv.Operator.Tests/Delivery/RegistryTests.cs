using Kv.Operator.Clusters.Model;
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
        (source release/common.sh; architectures=(amd64); write_installer "$HOME")
        cd "$HOME"
        mkdir -p layout/blobs/sha256
        echo '{"manifests":[{"digest":"sha256:01"}]}' > layout/index.json
        echo '{"config":{"digest":"sha256:02"},"layers":[{"digest":"sha256:03"}]}' > layout/blobs/sha256/01
        echo '{"architecture":"amd64"}' | tee layout/blobs/sha256/02 > layout/blobs/sha256/03
        for image in node-$RELEASE{,-etcd} operator-$RELEASE; do tar -cf kv-$image.oci.tar -C layout .; done
        sha256sum kv-* > SHA256SUMS
        kubectl() {
          case $* in
            *'secret missing'*) return 1 ;;
            *'get crd'*) echo "${INSTALLED:-}" ;;
            *providerID*) echo "${PROVIDER:-}" ;;
            *minikube*) echo "${PROFILE:-}" ;;
            *metadata.name*) echo "${NODE_NAME:-}" ;;
            *architecture*) printf '%s\n' ${NODES:-amd64} ;;
          esac
        }
        kind() { echo "kind $1 $2 $4 $5"; tar -xOf "$3" manifest.json; }
        minikube() { # like the real one, it succeeds whatever happens on the nodes
          local id image entries=
          [ "$2" = ls ] || { echo "${LOG:-}" >&2; return; }
          for image in node:$RELEASE{,-etcd} operator:$RELEASE; do
            for id in ${IDS:-}; do entries+=",{\"id\":\"$id\",\"repoTags\":[\"localhost/kvoperator/kv-$image\"]}"; done
          done
          echo "[${entries#,}]"
        }
        docker() { return 1; }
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
          echo 'kind: CustomResourceDefinition'
        }
        export -f kubectl kind minikube docker skopeo helm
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
    [InlineData("registry.test", "push", "'skopeo login registry.test'")]
    [InlineData("registry.test --load", "", "^install.sh: give either")]
    [InlineData("--load", "", "^install.sh: --load works only with kind and minikube")]
    [InlineData("registry.test --pull-secret --flat", "", "^install.sh: --pull-secret needs")]
    [InlineData("registry.test --pull-secret missing", "", "^install.sh: cannot read the Secret")]
    public async Task A_failure_has_advice_that_fits(string arguments, string fails, string advice) =>
        Assert.Matches(advice, await RunAsync($"! bash install.sh {arguments} 2>&1", fails));

    [Fact]
    public async Task Kind_gets_the_images_under_the_names_that_the_chart_uses() => Assert.Matches(
        $"(?s)kind load image-archive --name trial\n.*\"localhost/kvoperator/kv-operator:{Releases.Current}\"" +
        $".*image: localhost/kvoperator/kv-operator:{Releases.Current}\n",
        await RunAsync("PROVIDER=kind://docker/trial/trial-control-plane bash install.sh --load"));

    [Theory]
    [InlineData("IDS=02", "image: localhost/kvoperator/kv-operator:")]
    [InlineData("IDS=sha256:02", "image: localhost/kvoperator/kv-operator:")]
    [InlineData("! LOG='W0101 no space left'", "(?s)no space left.*minikube could not load kv-node")]
    [InlineData("! IDS=0e", "Not every node has this build")]
    [InlineData("! IDS='02 0e'", "Not every node has this build")]
    [InlineData("! IDS=02 LOG='I0101 failed pushing to: trial-m02'", "Not every node has this build")]
    public async Task A_load_into_minikube_counts_only_if_every_node_has_this_build(string nodes, string expected) =>
        Assert.Matches(expected, await RunAsync($"{nodes} PROFILE=trial bash install.sh --load 2>&1"));

    /// <summary>The PATH leaves out the places where a developer installs kind.</summary>
    [Theory]
    [InlineData("PROVIDER=kind://docker/desktop/desktop-control-plane")]
    [InlineData("NODE_NAME=docker-desktop")]
    public async Task The_cluster_of_Docker_Desktop_is_called_by_its_name(string node) => Assert.Matches(
        "^install.sh: .* the one of Docker Desktop. Give a registry",
        await RunAsync($"unset -f kind; ! {node} PATH=/usr/bin:/bin bash install.sh --load 2>&1"));

    [Theory]
    [InlineData("! NODES=arm64", "^install.sh: the cluster has nodes for arm64, but .* only for amd64.*--for-cluster")]
    [InlineData("NODES='amd64 arm64'", "(?s)^install.sh: warning: the cluster has nodes for arm64.*Pushing")]
    [InlineData("! INSTALLED=100.0.0", "^install.sh: the cluster has the CRDs of release 100.0.0")]
    [InlineData("INSTALLED=9.99.0", "^Pushing")]
    [InlineData("INSTALLED=$RELEASE", "^Pushing")]
    [InlineData("INSTALLED=$RELEASE-rc.1", "^Pushing")]
    public async Task The_release_must_fit_the_cluster(string cluster, string expected) =>
        Assert.Matches(expected, await RunAsync($"{cluster} bash install.sh registry.test 2>&1"));

    public void Dispose() => _folder.Dispose();

    private Task<string> RunAsync(string command, string fails = "") => DocShell.RunAsync(
        [(command, command)],
        Prelude,
        new Dictionary<string, string> { ["HOME"] = _folder.Path, ["RELEASE"] = Releases.Current, ["FAILS"] = fails },
        TimeSpan.FromMinutes(2));
}
