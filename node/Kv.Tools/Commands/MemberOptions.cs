using System.CommandLine;
using Kv.Backup;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The flags that describe the member that a restore creates. They are etcdutl's, except for the marker.
/// </summary>
internal sealed class MemberOptions(Func<string, string?> variables)
{
    private readonly Option<string> _data = TextOption("--data-dir", "", "directory to create; NAME.etcd if empty");

    private readonly Option<string> _wal = TextOption(
        "--wal-dir", "", "WAL directory, if it is outside the data directory");

    private readonly Option<string> _name = TextOption("--name", "default", "name of this member");

    private readonly Option<string> _members = TextOption(
        "--initial-cluster", "default=http://localhost:2380",
        "members of the new cluster, as comma-separated NAME=PEER-URL pairs");

    private readonly Option<string> _token = TextOption(
        "--initial-cluster-token", "etcd-cluster",
        "token that distinguishes this cluster from others with the same members");

    private readonly Option<string> _urls = TextOption(
        "--initial-advertise-peer-urls", "http://localhost:2380",
        "comma-separated URLs at which other members reach this member");

    private readonly Option<long> _bump = new("--bump-revision")
    {
        Description = "number to add to the restored revision (requires --mark-compacted)",
    };

    private readonly Option<bool> _mark = new("--mark-compacted")
    {
        Description = "mark all revisions before the new one as compacted (requires --bump-revision)",
    };

    private readonly Option<string?> _marker = new("--data-marker")
    {
        Description = "the node's --data-marker file; if it exists, the member has had data before and the restore is "
            + "refused (with --from)",
    };

    public Command AddTo(Command command)
    {
        foreach (Option option in new Option[] { _data, _wal, _name, _members, _token, _urls, _bump, _mark, _marker })
            command.Options.Add(option);
        return command;
    }

    public RestoreOptions Read(ParseResult parsed)
    {
        long raise = parsed.GetValue(_bump);
        if (raise < 0 || parsed.GetValue(_mark) != raise > 0)
            throw new CommandFailedException("--mark-compacted required if --revision-bump > 0");

        string self = parsed.GetRequiredValue(_name);
        return new RestoreOptions
        {
            Root = RootLogin.Read(variables),
            Archiver = RootLogin.ReadArchiver(variables),
            MinRevision = RestoredRevision.ReadMin(variables),
            MinAuthRevision = RestoredAuthRevision.ReadMin(variables),
            Name = self,
            Members = RestoreOptions.ReadMembers(
                parsed.GetRequiredValue(_members), self, parsed.GetRequiredValue(_urls)),
            Token = parsed.GetRequiredValue(_token),
            DataDirectory = parsed.GetValue(_data) is [_, ..] directory ? UserFile.Clean(directory) : $"{self}.etcd",
            WalDirectory = parsed.GetRequiredValue(_wal),
            SkipsHashCheck = false,
            BumpRevision = raise,
            KeepsRevision = raise == 0 && HasBumpFlag(parsed),
        };
    }

    public bool HasBumpFlag(ParseResult parsed) => parsed.GetResult(_bump) is { Implicit: false };

    public bool HasMarkerFlag(ParseResult parsed) => parsed.GetValue(_marker) is not null;

    public void RequireNoMarker(ParseResult parsed, RestoreOptions options) =>
        DataMarker.RequireNone(parsed.GetValue(_marker), options.DataDirectory);

    private static Option<string> TextOption(string name, string value, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => value };
}
