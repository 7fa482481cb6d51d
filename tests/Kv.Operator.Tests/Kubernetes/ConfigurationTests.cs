using System.Text;
using System.Text.Json.Nodes;
using Kv.Kubernetes.Configuration;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class ConfigurationTests : IDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly ManualTime _time = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_pod_uses_its_service_account_and_reloads_its_token()
    {
        using var authority = new TestAuthority("cluster");
        Write("token", "first\n");
        File.WriteAllBytes(PathOf("ca.crt"), authority.Pem);

        var config = KubernetesClientConfiguration.OfAccount(
            new() { Host = "https://[fd00::1]:6443", Namespace = "kv-system\n" }, _folder.Path, _time);
        string before = await HeaderAsync(config);
        Write("token", "second");
        string soon = await HeaderAsync(config);
        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(("https://[fd00::1]:6443/", "kv-system"), (config.Host.ToString(), config.Namespace));
        Assert.Equal(("Bearer first", "Bearer first"), (before, soon));
        Assert.Equal("Bearer second", await HeaderAsync(config));
        Write("token", ""); // the file is being replaced
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("Bearer second", await HeaderAsync(config));
        File.Delete(PathOf("token"));
        Assert.Equal("Bearer second", await HeaderAsync(config));
    }

    [Fact]
    public async Task A_rejected_token_is_reloaded_at_once()
    {
        Write("token", "first");
        var credential = Read(Simple("{tokenFile: token}")).Credential;
        var identity = await credential.GetAsync(default);
        Write("token", "second");

        credential.Reject(identity);

        Assert.Equal("second", (await credential.GetAsync(default)).AccessToken);
    }

    [Fact]
    public async Task Only_the_first_document_is_read() =>
        Assert.Equal("Bearer first", await HeaderAsync(Read(Simple("{token: first}") + "\n---\n")));

    [Fact]
    public async Task A_missing_token_file_is_reported()
    {
        var config = Read(Simple("{tokenFile: gone}"));

        var refusal = await Assert.ThrowsAsync<KubeConfigException>(() => HeaderAsync(config));

        Assert.Contains("gone cannot be read", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{}", "")]
    [InlineData("null", "")]
    [InlineData("{username: a}", "Basic YTo=")]
    [InlineData("{username: a, password: b, token: t}", "Bearer t")]
    [InlineData("{token: t, exec: {command: unused, env: null, args: null}}", "Bearer t")]
    [InlineData("{unknown: &shared {token: t}, <<: *shared}", "Bearer t")]
    public async Task A_user_may_have_few_or_many_credentials(string user, string header) =>
        Assert.Equal(header, await HeaderAsync(Read(Simple(user))));

    [Fact]
    public void Contexts_whose_names_differ_in_case_are_kept_apart()
    {
        var upper = Read(
            """
            {"current-context": "A", "users": null, "preferences": {},
             "contexts": [{"name": "a", "context": {"cluster": "c"}}, {"name": "A", "context": {"cluster": "C"}}],
             "clusters": [{"name": "c", "cluster": {"server": "http://lower"}},
                          {"name": "C", "cluster": {"server": "http://upper"}}]}
            """);
        var lower = KubernetesClientConfiguration.BuildConfigFromConfigFile(PathOf("config"), "a");

        Assert.Equal(("upper", "lower"), (upper.Host.Host, lower.Host.Host));
    }

    [Fact]
    public async Task An_exec_plugin_that_hangs_times_out()
    {
        var header = HeaderAsync(Read(Simple(
            "{exec: {apiVersion: client.authentication.k8s.io/v1, command: sleep, args: [60], env: [{name: A}]}}")));

        _time.Advance(TimeSpan.FromMinutes(2));

        var refusal = await Assert.ThrowsAsync<KubeConfigException>(() => header);
        Assert.EndsWith("timed out after 120 s.", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_current_context_says_cluster_user_and_namespace()
    {
        Write("secret.txt", "from-file");
        var config = Read(
            """
            current-context: dev
            contexts:
            - {name: dev, context: {cluster: c, user: u, namespace: team}}
            - {name: bare, context: {cluster: c}}
            clusters:
            - name: c
              cluster: {server: "https://10.1.2.3:6443/base", tls-server-name: kube, insecure-skip-tls-verify: true,
                        proxy-url: "http://proxy:3128"}
            users:
            - name: u
              user: {token: ignored, tokenFile: secret.txt, as: jane, as-groups: [a, b], as-uid: "7",
                     as-user-extra: {"x/y": [z]}}
            """);

        Assert.Equal("https://10.1.2.3:6443/base/", config.Host.ToString());
        Assert.Equal(("team", "kube", true), (config.Namespace, config.TlsServerName, config.SkipTlsVerify));
        Assert.Equal("http://proxy:3128/", config.Proxy?.ToString());
        Assert.Equal("Bearer from-file", await HeaderAsync(config));
        Assert.Equal(
            [
                ("Impersonate-User", "jane"), ("Impersonate-Uid", "7"), ("Impersonate-Group", "a"),
                ("Impersonate-Group", "b"), ("Impersonate-Extra-x%2Fy", "z"),
            ],
            config.Impersonation);
        var bare = KubernetesClientConfiguration.BuildConfigFromConfigFile(PathOf("config"), "bare");
        Assert.Equal(("default", ""), (bare.Namespace, await HeaderAsync(bare)));
    }

    [Fact]
    public async Task A_password_of_digits_need_not_be_quoted()
    {
        var config = Read(Simple("{username: 007, password: 12345}"));

        string expected = Convert.ToBase64String(Encoding.UTF8.GetBytes("007:12345"));
        Assert.Equal($"Basic {expected}", await HeaderAsync(config));
    }

    [Fact]
    public async Task The_first_kubeconfig_wins_and_paths_are_relative_to_their_own_file()
    {
        Directory.CreateDirectory(PathOf("other"));
        Write("a", "current-context: x\ncontexts: [{name: x, context: {cluster: c, user: u}}]");
        Write(
            "other/b",
            """
            current-context: y
            contexts: [{name: x, context: {cluster: wrong}}]
            clusters: [{name: c, cluster: {server: "http://h:1"}}]
            users: [{name: u, user: {tokenFile: t}}]
            """);
        Write("other/t", "beside-b");

        var merged = KubeConfigFiles.Load([PathOf("missing"), PathOf("a"), PathOf("other/b")]);
        var config = KubeConfigReader.Read(merged, context: null, _time);

        Assert.Equal(("x", "http://h:1/"), (config.CurrentContext, config.Host.ToString()));
        Assert.Equal("Bearer beside-b", await HeaderAsync(config));
    }

    [Theory]
    [InlineData("clusters: [", "config: Line ")]
    [InlineData("clusters: 5", "config: ")]
    [InlineData("- a", "config: ")]
    [InlineData("contexts: [{name: a}, {name: b}]", "no current context. Available: a, b")]
    [InlineData("current-context: q\ncontexts: [{name: a}]", "no context 'q'. Available: a")]
    [InlineData("current-context: a\ncontexts: [{name: a, context: {cluster: z}}]", "no cluster 'z'. Available: none")]
    public void An_invalid_kubeconfig_is_reported(string text, string expected)
    {
        var refusal = Assert.Throws<KubeConfigException>(() => Read(text));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{auth-provider: {name: gcp}}", "Use an exec plugin")]
    [InlineData("{client-certificate-data: aaaa}", "must have both")]
    [InlineData("{exec: {apiVersion: client.authentication.k8s.io/v1alpha1, command: x}}", "v1alpha1")]
    [InlineData("{exec: {apiVersion: client.authentication.k8s.io/v1}}", "no command")]
    [InlineData(
        "{exec: {apiVersion: client.authentication.k8s.io/v1, command: x, interactiveMode: Always}}", "terminal")]
    public void Unsupported_user_settings_are_reported(string user, string expected)
    {
        var refusal = Assert.Throws<KubeConfigException>(() => Read(Simple(user)));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{server: nowhere}", "https://host:port")]
    [InlineData("{server: 'ftp://x'}", "https://host:port")]
    [InlineData("{server: 'http://x', certificate-authority-data: '!'}", "base64")]
    [InlineData("{server: 'http://x', certificate-authority-data: YWJj}", "no certificate")]
    [InlineData("{server: 'http://x', certificate-authority: gone.crt}", "gone.crt")]
    public void Invalid_cluster_settings_are_reported(string cluster, string expected)
    {
        var refusal = Assert.Throws<KubeConfigException>(() => Read(Simple("{token: t}", cluster)));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_exec_plugin_gets_cluster_info_and_its_token_is_cached_until_expiry()
    {
        using var authority = new TestAuthority("cluster");
        string data = Convert.ToBase64String(authority.Pem);
        Script(
            "plugin",
            """
            n=$(cat runs 2>/dev/null || echo 0); echo $((n+1)) > runs
            printf '%s' "$KUBERNETES_EXEC_INFO" > asked
            echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":'
            echo '{"token":"'$1-$GREETING-$n'","expirationTimestamp":"1970-01-01T01:00:00Z"}}'
            """);
        var config = Read(Simple(
            """
            {exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin, args: [arg],
                    provideClusterInfo: true, interactiveMode: IfAvailable, env: [{name: GREETING, value: hello}]}}
            """,
            $$$"""
            {server: "https://h:1", certificate-authority-data: "{{{data}}}",
             extensions: [{name: client.authentication.k8s.io/exec, extension: {audience: x, port: 443}}]}
            """));

        Assert.Equal("Bearer arg-hello-0", await HeaderAsync(config));
        _time.Advance(TimeSpan.FromMinutes(59));
        Assert.Equal("Bearer arg-hello-0", await HeaderAsync(config));
        _time.Advance(TimeSpan.FromSeconds(31)); // refreshed before it expires
        Assert.Equal("Bearer arg-hello-1", await HeaderAsync(config));

        var asked = JsonNode.Parse(File.ReadAllText(PathOf("asked")))!;
        Assert.Equal("ExecCredential", (string?)asked["kind"]);
        Assert.False((bool?)asked["spec"]?["interactive"]);
        var cluster = asked["spec"]!["cluster"]!;
        Assert.Equal("https://h:1", (string?)cluster["server"]);
        Assert.Equal(data, (string?)cluster["certificate-authority-data"]);
        Assert.Equal("""{"audience":"x","port":443}""", cluster["config"]?.ToJsonString());
    }

    [Fact]
    public async Task A_plugin_whose_token_is_refused_is_run_again()
    {
        Script(
            "plugin",
            """
            n=$(cat runs 2>/dev/null || echo 0); echo $((n+1)) > runs
            echo '{"apiVersion":"client.authentication.k8s.io/v1beta1","kind":"ExecCredential",'
            echo '"status":{"token":"'$n'"}}'
            """);
        var config = Read(Simple("{exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: ./plugin}}"));

        var first = await config.Credential.GetAsync(default);
        _time.Advance(TimeSpan.FromDays(300));
        Assert.Equal("Bearer 0", await HeaderAsync(config));
        config.Credential.Reject(first);
        config.Credential.Reject(first); // a second request with the same token

        Assert.Equal("Bearer 1", await HeaderAsync(config));
        config.Credential.Reject(first);
        Assert.Equal("Bearer 1", await HeaderAsync(config));
    }

    [Theory]
    [InlineData("echo no luck >&2; exit 3", "exited with code 3: no luck")]
    [InlineData("echo hello", "is invalid")]
    [InlineData("""echo '{"apiVersion":"v1","kind":"ExecCredential"}'""", "an ExecCredential with")]
    [InlineData(
        """echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{}}'""",
        "neither a token nor a certificate")]
    public async Task A_failing_exec_plugin_is_reported(string script, string expected)
    {
        Script("plugin", script);
        var config = Read(Simple("{exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin}}"));

        var refusal = await Assert.ThrowsAsync<KubeConfigException>(() => HeaderAsync(config));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_exec_plugin_is_reported_with_its_install_hint()
    {
        var config = Read(Simple(
            "{exec: {apiVersion: client.authentication.k8s.io/v1, command: no-such-plugin, installHint: Get it.}}"));

        var refusal = await Assert.ThrowsAsync<KubeConfigException>(() => HeaderAsync(config));

        Assert.Contains("no-such-plugin", refusal.Message, StringComparison.Ordinal);
        Assert.EndsWith("Get it.", refusal.Message, StringComparison.Ordinal);
    }

    internal static string Simple(string user, string cluster = "{server: 'http://h:1'}") =>
        $$$"""
        current-context: x
        contexts: [{name: x, context: {cluster: c, user: u}}]
        clusters:
        - name: c
          cluster: {{{cluster.ReplaceLineEndings(" ")}}}
        users:
        - name: u
          user: {{{user.ReplaceLineEndings(" ")}}}
        """;

    private static async Task<string> HeaderAsync(KubernetesClientConfiguration config)
    {
        using var request = new HttpRequestMessage();
        if (k8s.Kubernetes.CreateCredentials(await config.Credential.GetAsync(default)) is { } credentials)
            await credentials.ProcessHttpRequestAsync(request, default);
        return request.Headers.Authorization?.ToString() ?? "";
    }

    private KubernetesClientConfiguration Read(string text)
    {
        Write("config", text);
        return KubeConfigReader.Read(KubeConfigFiles.Load([PathOf("config")]), context: null, _time);
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);

    private void Write(string name, string text) => File.WriteAllText(PathOf(name), text);

    private void Script(string name, string text)
    {
        Write(name, $"#!/bin/sh\ncd {_folder.Path}\n{text}\n");
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(PathOf(name), UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }
}
