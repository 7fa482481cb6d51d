using Etcdserverpb;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using Kv.Grpc.Discovery;
using Kv.Primitives;

namespace Kv.Ctl.Connections;

/// <summary>How to reach a cluster and log in to it.</summary>
/// <param name="Flags">Provides the timeouts and size limits.</param>
internal sealed record ClientSettings(
    IReadOnlyList<string> Endpoints, TlsSettings Tls, AuthenticateRequest? Login, Arguments Flags)
{
    public string Token { get; private init; } = "";

    public static ClientSettings ForSource(Arguments flags, Terminal terminal)
    {
        string domain = flags.Text(GlobalFlags.Domain);
        bool allowsPlainText = flags.IsOn(GlobalFlags.InsecureDiscovery);
        string[] endpoints = domain.Length > 0
            ? Discover(domain, flags.Text(GlobalFlags.ServiceName), allowsPlainText)
            : FlagItems.Split(flags.Text(GlobalFlags.Endpoints));
        if (endpoints.Length == 0)
            throw new CommandException(ExitCode.BadConnection, "etcdclient: no available endpoints");

        // DNS responses can be forged, so secure discovery requires a certificate for the domain itself.
        var tls = new TlsSettings(flags, GlobalFlags.Credentials, terminal.Certificates)
        {
            SkipsVerification = flags.IsOn(GlobalFlags.SkipVerify),
            ServerName = domain.Length == 0 || allowsPlainText ? null : domain,
        };
        string token = flags.Text(GlobalFlags.Token);
        var login = token.Length > 0 ? null : ReadLogin(flags, GlobalFlags.Credentials, terminal, "Password: ");
        return new ClientSettings(endpoints, tls, login, flags) { Token = token };
    }

    public static ClientSettings ForDestination(
        string endpoint, Arguments flags, CredentialFlags names, Terminal terminal)
    {
        var tls = new TlsSettings(flags, names, terminal.Certificates);
        return new ClientSettings([endpoint], tls, ReadLogin(flags, names, terminal, "Destination Password: "), flags);
    }

    private static string[] Discover(string domain, string name, bool allowsPlainText)
    {
        string[] urls = [.. Find("https", "_etcd-client-ssl"), .. allowsPlainText ? Find("http", "_etcd-client") : []];
        return urls.Length > 0
            ? urls
            : throw new CommandException(ExitCode.Error, $"dns lookup errors: no usable SRV records in {domain}");

        IEnumerable<string> Find(string scheme, string service) =>
            SrvAnswer.Lookup($"{service}{(name.Length > 0 ? "-" : "")}{name}._tcp.{domain}")
                .Select(record => $"{scheme}://{record.Target}.:{record.Port}");
    }

    private static AuthenticateRequest? ReadLogin(
        Arguments flags, CredentialFlags names, Terminal terminal, string prompt)
    {
        (string user, string password) = (flags.Text(names.User), flags.Text(names.Password));
        if (user.Length > 0 && password.Length == 0)
        {
            string[] parts = user.Split(':', 2);
            (user, password) = (parts[0], parts.Length == 2 ? parts[1] : terminal.AskPassword(prompt));
        }

        // Health checks pass "root:$PASSWORD" even if authentication is off and the variable is empty.
        return user.Length == 0 || password.Length == 0 ? null : new() { Name = user, Password = password };
    }
}
