using Kv.Backup;
using Kv.Files;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Server.Opening;

/// <summary>Keeps a member from starting empty beside a standby or an unfinished restore. Clients would take it for
/// their result.</summary>
internal static class EmptyStartGuard
{
    /// <summary>Call it before the data directory is created, because a promotion needs an empty one.</summary>
    public static void RequireNothingPending(IDisk disk, MemberFiles files)
    {
        var data = new DataDirectory(disk, files.Root);
        if (data.HoldsMember)
            return;
        if (disk.DirectoryExists(data.PromotionStage))
            throw new BootstrapException($"a promotion in {data.Root} has not finished. Wait for it, or repeat it");
        if (FindStandby(disk, data) is { } standby)
        {
            throw new BootstrapException(
                $"{standby} holds a standby's data. Run 'kv-node archive promote' first, or move that "
                + "directory away to start without its data");
        }

        if (data.HasPlaceholder || disk.DirectoryExists(data.RestoreStage))
        {
            throw new BootstrapException(
                $"a restore or a standby has begun in {data.Root}, but has not made a member. Wait for it, or repeat "
                + "it. To start without data, empty the directory");
        }
    }

    private static string? FindStandby(IDisk disk, DataDirectory data)
    {
        bool isInPartial = disk.FileExists(new MemberFiles(data.Files.Partial).PageFile);
        return new[] { data.InnerStandby, data.Files.Standby }
            .Where(disk.DirectoryExists)
            .FirstOrDefault(folder => isInPartial || disk.List(folder).Any(name => Path.GetExtension(name) == ".db"));
    }
}
