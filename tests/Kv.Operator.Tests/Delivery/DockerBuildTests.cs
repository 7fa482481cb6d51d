using Kv.Operator.Clusters.Model;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Runs build.sh and install.sh on a <see cref="Laptop"/>, with a real engine and a real registry. Tiny
/// Dockerfiles stand in for ours, so that two architectures can be built within seconds and without a network.
/// </summary>
[Trait("Needs", "docker")]
[OutsideGate("It needs a Docker engine. PortableScriptTests reads the same scripts.")]
public sealed class DockerBuildTests : IDisposable
{
    private const string ContainerdStore = """{ "features": { "containerd-snapshotter": true } }""";

    private const string CopyCheckout =
        """
        mkdir "$HOME/my checkout"
        cp -R release charts crds Directory.Build.props LICENSE "$HOME/my checkout"
        cd "$HOME/my checkout"
        for architecture in amd64 arm64; do
          mkdir -p programs/$architecture
          echo "program for $architecture" > programs/$architecture/kv-node
        done
        stage='ARG TARGETARCH\nCOPY programs/$TARGETARCH /app\n'
        printf "FROM scratch AS etcd\n${stage}USER 0\nFROM scratch\n$stage" > Dockerfile.node
        printf "ARG SDK_IMAGE=none\nFROM scratch\n${stage}USER 1\n" > Dockerfile.operator
        printf 'FROM scratch\nARG PLATFORMS\nCOPY LICENSE /plugin-for-${PLATFORMS/\\//-}\n' > release/Dockerfile.plugin
        install=artifacts/release/install.sh
        skopeo() { PATH=$FULL_PATH command skopeo "$@"; }
        """;

    /// <summary>Docker Desktop keeps its logins in such a store, which skopeo does not read.</summary>
    private const string LogInWithCredentialStore =
        """
        echo 'tester:$2b$04$Gb50eOHaMKPW8Pw20WCx7eW1p.m1B5qZ5iwNzIlzHjKfi/hEc1mVm' > "$HOME/passwords"
        start_registry "auth: { htpasswd: { realm: test, path: $HOME/passwords } }"
        log_in() {
          cat > "$HOME/bin/docker-credential-test" <<'SCRIPT'
        #!/bin/sh
        if [ "$1" = get ]; then echo '{"Username":"tester","Secret":"not-a-secret"}'; else echo '{}'; fi
        SCRIPT
          chmod +x "$HOME/bin/docker-credential-test"
          echo '{ "credsStore": "test" }' > "$DOCKER_CONFIG/config.json"
        }
        """;

    private const string AddSkopeo = """ln -s "$(PATH=$FULL_PATH; type -P skopeo)" "$HOME/bin" """;

    private readonly Laptop _laptop = new();

    public DockerBuildTests()
    {
        _laptop.Variables["KV_DOCKER_DIR"] = Path.Combine(_laptop.Home, "docker");
        _laptop.Variables["REGISTRY"] = "127.0.0.1:5000";
        _laptop.Variables["RELEASE"] = Releases.Current;
    }

    [Theory]
    [InlineData("", "amd64,arm64")]
    [InlineData("", "arm64")]
    [InlineData(ContainerdStore, "amd64,arm64")]
    [InlineData(ContainerdStore, "arm64")]
    public async Task Docker_pushes_each_architecture_and_moves_a_tag_only_on_request(string store, string list)
    {
        _laptop.Variables["KV_DOCKER_SETTINGS"] = store;
        const string Push = "$install $REGISTRY --insecure --push-only";

        string output = await _laptop.RunAsync(
            CopyCheckout,
            "start_registry",
            $"release/build.sh --architecture {list}",
            Push,
            $"""[ -z "$({Push})" ]""",
            $$"""
            for architecture in {{list.Replace(',', ' ')}}; do
              for tag in $RELEASE 3.7.1; do
                skopeo inspect --tls-verify=false --override-arch $architecture --format '{{"{{.Architecture}}"}}' \
                    docker://$REGISTRY/kvoperator/kv-node:$tag | grep -x $architecture
              done
            done
            """,
            "echo changed > programs/arm64/kv-node",
            $"release/build.sh --architecture {list}",
            $"refused {Push}",
            $"{Push} --overwrite",
            """[ -z "$(docker image ls --quiet)" ]""",
            AddSkopeo,
            $"""[ -z "$({Push})" ]""");

        Assert.Matches("(?s)Pushing.*kv-operator:3.7.1\n.*has another build of kv-node.*Pushing", output);
        Assert.Single(output.Split('\n'), line => line.EndsWith("/kv-operator:3.7.1", Ordinal));
    }

    [Fact]
    public async Task Docker_takes_over_from_a_skopeo_that_cannot_read_its_login()
    {
        const string Push = "$install $REGISTRY --insecure --push-only";

        string output = await _laptop.RunAsync(
            CopyCheckout,
            LogInWithCredentialStore,
            "release/build.sh",
            AddSkopeo,
            $"refused {Push}",
            "log_in",
            $"{Push} 2>&1",
            "skopeo list-tags --tls-verify=false --creds tester:not-a-secret docker://$REGISTRY/kvoperator/kv-node");

        Assert.Matches(
            $"(?s)'docker login 127.0.0.1:5000'.*Docker tries it with its own login.*Pushing.*\"{Releases.Current}\"",
            output);
    }

    [Fact]
    public async Task Docker_recognizes_the_images_that_skopeo_has_pushed()
    {
        string output = await _laptop.RunAsync(
            CopyCheckout,
            "start_registry",
            "release/build.sh > /dev/null",
            AddSkopeo,
            "$install $REGISTRY --insecure --push-only 2>&1",
            "rm $HOME/bin/skopeo",
            "echo again",
            "$install $REGISTRY --insecure --push-only");

        Assert.Matches("^(Pushing .*\n){6}again\n$", output);
    }

    [Fact]
    public async Task A_Mac_with_its_own_architecture_builds_for_the_nodes_of_its_cluster()
    {
        string output = await _laptop.RunAsync(
            CopyCheckout,
            """uname() { if [ "$1" = -s ]; then echo Darwin; else echo arm64; fi; }""",
            "kubectl() { printf 'amd64\\namd64\\n'; }",
            "export -f uname kubectl",
            "mkdir -p artifacts/release && touch artifacts/release/.DS_Store",
            "chown -R 501 programs LICENSE",
            "release/build.sh --for-cluster > /dev/null",
            "cd artifacts/release",
            "sha256sum -c SHA256SUMS",
            "tar -xzOf kv-node-*.tar.gz kv-node-$RELEASE-linux-amd64/kv-node",
            "tar -tzvf kv-node-*.tar.gz");

        Assert.Contains("plugin-for-darwin-arm64: OK\n", output, Ordinal);
        Assert.Contains("\nprogram for amd64\n", output, Ordinal);
        Assert.Contains("/etcdctl -> kv-node\n", output, Ordinal);
        Assert.Matches(@"\n-rw-r--r-- (root/root|0/0) .*/LICENSE\n", output);
        Assert.DoesNotContain("linux-arm64", output, Ordinal);
    }

    /// <summary>Linux cannot set the attribute com.apple.provenance, so an option of GNU's tar adds its header. The
    /// comment stands for the headers that the tar of macOS writes even without attributes.</summary>
    [Fact]
    public async Task The_extended_headers_of_a_Mac_stop_neither_the_build_nor_the_push()
    {
        string output = await _laptop.RunAsync(
            CopyCheckout,
            "start_registry",
            """
            tar() {
              local PATH=$FULL_PATH headers=comment:=mac
              [[ $* == *--no-xattrs* ]] || headers+=,SCHILY.xattr.com.apple.provenance:=x
              if [[ $1 == -c* ]]; then command tar --format pax --pax-option $headers "$@"; else command tar "$@"; fi
            }
            export -f tar
            """,
            "release/build.sh --this-machine",
            "$install $REGISTRY --insecure --push-only");

        Assert.Contains($"/kv-operator:{Releases.Current}\n", output, Ordinal);
    }

    [Fact]
    public async Task A_build_that_cannot_work_names_the_cause_and_keeps_the_earlier_release()
    {
        string output = await _laptop.RunAsync(
            CopyCheckout,
            "release/build.sh --this-machine > /dev/null",
            "refused release/build.sh --architecture s390x",
            "(kubectl() { return 1; }; export -f kubectl; refused release/build.sh --for-cluster)",
            "DOCKER_HOST=unix://$HOME/missing refused release/build.sh",
            "echo 'COPY missing /' >> Dockerfile.operator",
            "refused release/build.sh",
            "touch artifacts/release/mine",
            "refused release/build.sh",
            "cd artifacts/release && sha256sum -c SHA256SUMS");

        Assert.Matches(
            "(?s)no images for s390x.*cannot list the nodes.*Docker does not answer.*could not build kv-operator" +
            ".*contains mine.*install.sh: OK",
            output);
    }

    public void Dispose() => _laptop.Dispose();
}
