using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Client.Tls;
using Kv.Ctl.Terminals;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Store;

/// <summary>The client certificate and the logins with which the plugin calls a member. They are read from the
/// cluster's Secrets, and are never written to a file.</summary>
internal sealed class Credentials : ICertificateReader
{
    /// <summary>A placeholder for a file path, which means that the PEM data is read from the Secret.</summary>
    public const string FromSecret = "secret:";

    private JsonNode? _tls;

    public string? ServerName { get; set; }

    public bool HasCertificate => Read(_tls, "tls.key").Length > 0;

    /// <summary>The logins that the user may read, the most privileged first.</summary>
    public IReadOnlyList<Login> Logins { get; private set; } = [];

    /// <summary>Reads the certificate and the logins from the cluster's Secrets.</summary>
    /// <param name="chosen">The name of the only Secret to use. If it is null, the result comes from the most
    /// privileged Secrets that the user may read.</param>
    public static async Task<Credentials> FindAsync(Kubectl kubectl, ClusterView cluster, string? chosen)
    {
        JsonNode? own = chosen is null ? null : await kubectl.GetAsync($"secret/{chosen}");
        var found = new Credentials { _tls = own };
        if (cluster.UsesTls && own is null)
        {
            string[] names = [.. CertificatesOf(cluster).Distinct()];
            foreach (string name in names)
                found._tls ??= await kubectl.FindAsync($"secret/{name}");
            if (found._tls is null)
            {
                throw new PluginException(
                    $"{cluster.Name} uses TLS, but none of the Secrets {string.Join(", ", names)} can be read. Name " +
                    "another Secret with a certificate in --secret");
            }
        }

        if (cluster.UsesTls && Read(found._tls, "ca.crt").Length == 0)
            throw new PluginException($"the Secret {found._tls.Name()} has no ca.crt, but {cluster.Name} uses TLS");
        JsonNode?[] secrets = own is not null
            ? [own]
            : await Task.WhenAll(LoginsOf(cluster).Select(name => kubectl.FindAsync($"secret/{name}")));
        found.Logins = [.. secrets.Select(secret => LoginIn(secret, cluster)).OfType<Login>()];
        return found;
    }

    public TrustAnchors ReadAuthorities(string path) => Parse(() => TrustAnchors.FromPem(Load(path, "ca.crt")));

    public SslStreamCertificateContext ReadIdentity(string certificatePath, string keyPath) => Parse(() =>
    {
        string certificates = Load(certificatePath, "tls.crt");
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(certificates);
        var leaf = X509Certificate2.CreateFromPem(certificates, Load(keyPath, "tls.key"));

        // The certificate is exported and loaded again, because Windows cannot use a key for TLS that exists only in
        // this process's memory.
        if (OperatingSystem.IsWindows())
            leaf = X509CertificateLoader.LoadPkcs12(leaf.Export(X509ContentType.Pkcs12), password: null);
        return CertificateContexts.Create(leaf, chain.Skip(1));
    });

    private static IEnumerable<string> CertificatesOf(ClusterView cluster)
    {
        JsonNode? tls = cluster.Status.At(StatusField.TlsSettingsClient) ?? cluster.Spec.At(SpecField.TlsClient);
        string[] users = [.. tls.Items(ClientTlsField.Users).Select(user => user.Text())];
        string SecretOf(string user) => $"{cluster.Name}-user-{user}-tls";
        if (users.Contains("root"))
            yield return SecretOf("root");
        if (tls.Text(ClientTlsField.OperatorUser) is { Length: > 0 } name)
            yield return SecretOf(name);
        string supplied = tls.Text(ClientTlsField.SecretName);
        yield return supplied.Length > 0 ? supplied : $"{cluster.Name}-user-tls";
        foreach (string user in users)
            yield return SecretOf(user);
    }

    /// <summary>Returns the names of the Secrets that may hold a login, the most privileged first. The operator's own
    /// login follows that of root, because a restored or adopted cluster has no Secret for root, which existed
    /// before.</summary>
    private static string[] LoginsOf(ClusterView cluster) => cluster switch
    {
        _ when cluster.Spec.Text(SpecField.AuthSecretName) is { Length: > 0 } name => [name],
        _ when cluster.Status.IsTrue(StatusField.AuthManaged) =>
            [$"{cluster.Name}-root-login", $"{cluster.Name}-operator-login"],
        _ => cluster.UsesTls && !cluster.Spec.IsTrue(SpecField.TlsClientRequireClientCertificate)
            ? [$"{cluster.Name}-operator-login"]
            : [],
    };

    /// <summary>Returns null if the Secret is missing, or has no password.</summary>
    private static Login? LoginIn(JsonNode? secret, ClusterView cluster)
    {
        // The settings in spec.auth describe only the Secret that they name.
        JsonNode? auth = cluster.Spec.At(SpecField.Auth);
        JsonNode? settings = secret.Name() == auth.Text(AuthField.SecretName) ? auth : null;
        string Setting(string name, string usual) => settings.Text(name) is { Length: > 0 } text ? text : usual;
        string ValueOf(string key) => Read(secret, key).TrimEnd('\r', '\n');

        string user = Setting(AuthField.Username, ValueOf(Setting(AuthField.UsernameKey, AuthSpec.DefaultUsernameKey)));
        string password = ValueOf(Setting(AuthField.PasswordKey, AuthSpec.DefaultPasswordKey));
        return password == "" ? null : new Login(secret.Name(), user, password);
    }

    private static string Read(JsonNode? secret, string key) =>
        Encoding.UTF8.GetString(Convert.FromBase64String((secret.At("data")?[key]).Text()));

    private static T Parse<T>(Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            throw new IOException($"a certificate or its key is unusable: {exception.Message}", exception);
        }
    }

    private string Load(string path, string key) => path == FromSecret ? Read(_tls, key) : File.ReadAllText(path);
}
