using System.Text;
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
        using var authority = new TestAuthority("cluster");
        File.WriteAllBytes(PathOf("ca.crt"), authority.Pem);
        var credential =
            KubernetesClientConfiguration.OfAccount(new() { Host = "https://h" }, _folder.Path, _time).Credential;
        var identity = await credential.GetAsync(default);
        Write("token", "second");

        credential.Reject(identity);

        Assert.Equal("second", (await credential.GetAsync(default)).AccessToken);
    }

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", " \r\n")]
    public async Task A_kubeconfig_is_read_as_editors_save_it(string encoding, string lineEnd)
    {
        string text = $"{Simple("{token: t}")}\n\n".ReplaceLineEndings(lineEnd);
        File.WriteAllText(PathOf("config"), text, Encoding.GetEncoding(encoding)); // with a byte order mark

        Assert.Equal("Bearer t", await HeaderAsync(KubeConfigReader.Read([PathOf("config")], _time)));
    }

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

        Assert.Equal("upper", upper.Host.Host);
    }

    [Fact]
    public async Task The_current_context_says_cluster_user_and_namespace()
    {
        var config = Read(
            """
            current-context: dev
            contexts:
            - {name: bare, context: {cluster: c}}
            - {name: dev, context: {cluster: c, user: u, namespace: team}}
            clusters:
            - name: c
              cluster: {server: "https://10.1.2.3:6443/base", tls-server-name: kube, insecure-skip-tls-verify: true}
            users:
            - name: u
              user: {token: t, as: jane, as-uid: 7, as-groups: [a, b], as-user-extra: {x/y: [c, d]}}
            """);

        Assert.Equal("https://10.1.2.3:6443/base/", config.Host.ToString());
        Assert.Equal(("team", "kube", true), (config.Namespace, config.TlsServerName, config.SkipTlsVerify));
        Assert.Equal("Bearer t", await HeaderAsync(config));
        Assert.Equal(
            [
                ("Impersonate-User", "jane"), ("Impersonate-Uid", "7"),
                ("Impersonate-Group", "a"), ("Impersonate-Group", "b"),
                ("Impersonate-Extra-x%2Fy", "c"), ("Impersonate-Extra-x%2Fy", "d"),
            ],
            config.Impersonation);
    }

    [Theory]
    [InlineData("{tokenFile: token}")]
    [InlineData("{tokenFile: token, token: older}")]
    public async Task A_token_file_beside_the_kubeconfig_is_reloaded(string user)
    {
        Write("token", "first\n");
        var config = Read(Simple(user));
        Assert.Equal("Bearer first", await HeaderAsync(config));

        Write("token", ""); // the file is being replaced
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("Bearer first", await HeaderAsync(config));
        Write("token", "second");
        Assert.Equal("Bearer second", await HeaderAsync(config));
    }

    [Fact]
    public void The_CA_keeps_its_text_because_that_identifies_the_cluster()
    {
        using var authority = new TestAuthority("cluster");
        byte[] pem = [.. "# A comment\n"u8, .. authority.Pem, .. "\n\n"u8];

        var config = Read(Simple(
            "{token: t}", $"{{server: 'https://h', certificate-authority-data: {Convert.ToBase64String(pem)}}}"));

        Assert.Equal(pem, config.Authorities!.ReadPem());
    }

    [Fact]
    public async Task A_password_of_digits_need_not_be_quoted()
    {
        var config = Read(Simple("{username: 007, password: 12345}"));

        string expected = Convert.ToBase64String(Encoding.UTF8.GetBytes("007:12345"));
        Assert.Equal($"Basic {expected}", await HeaderAsync(config));
    }

    [Fact]
    public async Task The_first_kubeconfig_wins_and_a_missing_or_empty_one_is_skipped()
    {
        Write("empty", "");
        Write("a", "current-context: x\ncontexts: [{name: x, context: {cluster: c, user: u}}]");
        Write(
            "b",
            """
            current-context: y
            contexts: [{name: x, context: {cluster: wrong}}]
            clusters: [{name: c, cluster: {server: "http://h:1"}}]
            users: [{name: u, user: {token: t}}]
            """);

        var config = KubeConfigReader.Read([PathOf("missing"), PathOf("empty"), PathOf("a"), PathOf("b")], _time);

        Assert.Equal(("http://h:1/", "Bearer t"), (config.Host.ToString(), await HeaderAsync(config)));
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
    [InlineData("{client-certificate-data: aaaa}", "u does not have appropriate auth credentials")]
    [InlineData("{tokenFile: gone.token}", "gone.token")]
    [InlineData("{client-certificate: gone.crt, client-key: gone.key}", "gone.crt")]
    [InlineData("{exec: {apiVersion: client.authentication.k8s.io/v1}}", "must include a command")]
    [InlineData("{exec: {apiVersion: client.authentication.k8s.io/v1, command: no-such-plugin}}", "no-such-plugin")]
    public void Unsupported_user_settings_are_reported(string user, string expected)
    {
        var refusal = Assert.Throws<KubeConfigException>(() => Read(Simple(user)));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{server: nowhere}", "Bad server host URL `nowhere`")]
    [InlineData("{server: 'https://x', certificate-authority-data: '!'}", "Base-64")]
    [InlineData("{server: 'https://x', certificate-authority-data: YWJj}", "no certificate")]
    [InlineData("{server: 'https://x', certificate-authority: gone.crt}", "gone.crt")]
    [InlineData("{server: 'https://x', proxy-url: 'proxy:3128'}", "proxy-url must be")]
    public void Invalid_cluster_settings_are_reported(string cluster, string expected)
    {
        var refusal = Assert.Throws<KubeConfigException>(() => Read(Simple("{token: t}", cluster)));

        Assert.Contains(expected, refusal.Message, StringComparison.Ordinal);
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
        const string Version = "client.authentication.k8s.io/v1beta1";
        var config = Read(Simple($"{{exec: {{apiVersion: {Version}, command: ./plugin, env: null}}}}"));

        var first = await config.Credential.GetAsync(default);
        _time.Advance(TimeSpan.FromDays(300));
        Assert.Equal("Bearer 0", await HeaderAsync(config));
        config.Credential.Reject(first);
        config.Credential.Reject(first); // a second request with the same token

        Assert.Equal("Bearer 1", await HeaderAsync(config));
        config.Credential.Reject(first);
        Assert.Equal("Bearer 1", await HeaderAsync(config));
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
        return KubeConfigReader.Read([PathOf("config")], _time);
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
