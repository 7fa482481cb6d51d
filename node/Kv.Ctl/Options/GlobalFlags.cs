using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using static Kv.Ctl.Parsing.FlagKind;

namespace Kv.Ctl.Options;

/// <summary>The flags that every command accepts. Each can also be set by an ETCDCTL_ variable.</summary>
internal static class GlobalFlags
{
    private const string VariablePrefix = "ETCDCTL_";

    public static readonly Flag
        Endpoints = new("endpoints", Strings, "comma-separated client URLs or addresses", "127.0.0.1:2379"),
        Debug = new("debug", Switch, "log settings and retries to standard error"),
        Format = new("write-out", Text, "output format: simple, json, fields, protobuf or table", "simple", 'w'),
        Hex = new("hex", Switch, "print keys, values and IDs in hexadecimal"),
        DialTimeout = new("dial-timeout", Duration, "time limit for connecting and logging in", "2s"),
        CommandTimeout = new("command-timeout", Duration, "time limit for a request", "5s"),
        KeepAliveTime = new("keepalive-time", Duration, "idle time before a ping; raised to 10s, 0 disables", "2s"),
        KeepAliveTimeout = new("keepalive-timeout", Duration, "time limit for the response to a ping", "6s"),
        SendBytesMax = new("max-request-bytes", Number, "largest request to send; 0 means 2 MiB"),
        ReceiveBytesMax = new("max-recv-bytes", Number, "largest response to accept; 0 means no limit"),
        SkipVerify = new("insecure-skip-tls-verify", Switch, "accept any server certificate; for testing only"),
        Token = new("auth-jwt-token", Text, "token to send in place of --user and --password"),
        Domain = new("discovery-srv", Text, "domain whose SRV records list the endpoints", Letter: 'd'),
        ServiceName = new("discovery-srv-name", Text, "suffix of the SRV service name"),
        InsecureDiscovery = new("insecure-discovery", Switch, "also use SRV records of endpoints without TLS", "true");

    public static readonly CredentialFlags Credentials = new("");

    public static IReadOnlyList<Flag> All =>
    [
        Endpoints, Debug, Format, Hex, DialTimeout, CommandTimeout, KeepAliveTime, KeepAliveTimeout, SendBytesMax,
        ReceiveBytesMax, SkipVerify, Token, Domain, ServiceName, InsecureDiscovery, .. Credentials.All,
    ];

    /// <summary>A flag overrides its variable. etcdctl rejects that combination, but the operator presets variables in
    /// its pods, where command lines with explicit certificates must keep working.</summary>
    public static void ApplyVariables(Arguments arguments, IEnumerable<Flag> flags, Terminal terminal)
    {
        var byVariable = flags.ToDictionary(VariableOf);
        foreach ((string name, string value) in terminal.Variables)
        {
            if (!name.StartsWith(VariablePrefix, StringComparison.Ordinal) || value.Length == 0)
                continue;
            if (byVariable.TryGetValue(name, out Flag? flag))
            {
                if (!arguments.Has(flag) && !arguments.TrySet(flag, value, out string? fault))
                    throw new CommandException(ExitCode.Error, $"invalid value \"{value}\" for {name}: {fault}");
            }
            else if ((name[VariablePrefix.Length..], value)
                is not (("API", "3") or ("WATCH_KEY" or "WATCH_RANGE_END", _)))
            {
                terminal.Log(
                    "warn", "unrecognized environment variable", json => json.Add("environment-variable", name));
            }
        }

        if (!arguments.IsOn(Debug))
            return;
        foreach (Flag flag in All.Except([Token, Credentials.User, Credentials.Password]))
            terminal.WriteErrorLine($"{VariableOf(flag)}={arguments.Text(flag)}");
    }

    private static string VariableOf(Flag flag) => VariablePrefix + flag.Name.ToUpperInvariant().Replace('-', '_');
}
