namespace Kv.Server.Cli;

/// <summary>Asks for room before a long copy, rather than finding out at its end.</summary>
internal static class RoomCheck
{
    /// <exception cref="CommandFailedException">There is not enough.</exception>
    public static void Require(long freeBytes, long neededBytes, string directory)
    {
        if (freeBytes < neededBytes)
        {
            throw new CommandFailedException(
                $"not enough disk space in {directory}: {HumanBytes.Format(neededBytes)} needed, " +
                $"{HumanBytes.Format(freeBytes)} free; expand the volume or free up space");
        }
    }

    /// <summary>What the file system of a directory has left for this user.</summary>
    public static long FreeBytesAt(string directory) => new DriveInfo(directory).AvailableFreeSpace;
}
