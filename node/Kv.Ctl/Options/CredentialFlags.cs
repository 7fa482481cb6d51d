using Kv.Ctl.Parsing;

namespace Kv.Ctl.Options;

/// <summary>The flags for access to one cluster. make-mirror has a second set with the prefix "dest-".</summary>
internal sealed class CredentialFlags(string prefix)
{
    public Flag Authority { get; } = new(prefix + "cacert", FlagKind.Text, "CA bundle; default: the system's roots");

    public Flag Certificate { get; } = new(prefix + "cert", FlagKind.Text, "client certificate file");

    public Flag Key { get; } = new(prefix + "key", FlagKind.Text, "private key file of the client certificate");

    public Flag PlainText { get; } = new(
        prefix + "insecure-transport", FlagKind.Switch, "use no TLS unless a URL or another flag asks for it", "true");

    public Flag User { get; } = new(prefix + "user", FlagKind.Text, "NAME[:PASSWORD]; prompts for a missing password");

    public Flag Password { get; } = new(prefix + "password", FlagKind.Text, $"password of --{prefix}user");

    public IReadOnlyList<Flag> All => [Authority, Certificate, Key, PlainText, User, Password];
}
