using Kv.Ctl.Connections;
using Kv.Ctl.Options;
using Kv.Ctl.Output;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;

namespace Kv.Ctl.Commands;

/// <summary>The arguments, output and connections of one running command.</summary>
internal sealed class CommandContext(Arguments arguments, Terminal terminal) : IDisposable
{
    private readonly List<ClusterClient> _clients = [];

    public Arguments Arguments => arguments;

    public Terminal Terminal => terminal;

    /// <summary>Set by a command that also connects to a cluster with other CAs, which may be the system's.</summary>
    public bool HasSecondCluster { get; set; }

    public Printer Printer { get; } =
        new(terminal, arguments.Text(GlobalFlags.Format), arguments.IsOn(GlobalFlags.Hex));

    /// <summary>Read on first use, so that wrong arguments are reported before a password prompt.</summary>
    public ClientSettings Settings => field ??= ReadSettings();

    /// <summary>A client that fails over between all endpoints.</summary>
    public ClusterClient Client => field ??= Connect(Settings);

    public ClusterClient Connect(string endpoint) => Connect(Settings with { Endpoints = [endpoint] });

    public ClusterClient Connect(ClientSettings settings)
    {
        _clients.Add(new ClusterClient(settings, terminal));
        return _clients[^1];
    }

    /// <summary>Returns the positional arguments, or fails if their number is not <paramref name="count"/>.</summary>
    public string[] Require(int count, string message) =>
        arguments.Words.Length == count ? arguments.Words : throw CommandException.BadArguments(message);

    public void Dispose() => _clients.ForEach(client => client.Dispose());

    private ClientSettings ReadSettings()
    {
        if (!HasSecondCluster && arguments.Text(GlobalFlags.Credentials.Authority).Length > 0)
            terminal.IgnoreSystemAuthorities();
        return ClientSettings.ForSource(arguments, terminal);
    }
}
