using Kv.Files;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Server.Opening;

/// <summary>Keeps a member from starting empty beside a standby. Clients would take it for the promoted one.</summary>
internal static class StandbyGuard
{
    /// <summary>Call it before the data directory is created, because a promotion needs an empty one.</summary>
    public static void RequirePromoted(IDisk disk, MemberFiles files)
    {
        if (!disk.DirectoryExists(files.Member) && disk.DirectoryExists(files.Standby)
            && (disk.List(files.Standby).Any(static name => Path.GetExtension(name) == ".db")
                || disk.FileExists(new MemberFiles(files.Partial).PageFile)))
        {
            throw new BootstrapException(
                $"{files.Standby} holds a standby's data. Run 'kv-node archive promote' first, or move that "
                + "directory away to start without its data");
        }
    }
}
