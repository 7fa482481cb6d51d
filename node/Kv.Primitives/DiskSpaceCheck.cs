namespace Kv.Primitives;

/// <summary>Checks free disk space before a long copy, so that the command fails early.</summary>
public static class DiskSpaceCheck
{
    /// <exception cref="CommandFailedException">There is not enough disk space.</exception>
    public static void Require(long freeBytes, long neededBytes, string directory)
    {
        if (freeBytes < neededBytes)
        {
            throw new CommandFailedException(
                $"not enough disk space in {directory}: {HumanBytes.Format(neededBytes)} needed, " +
                $"{HumanBytes.Format(freeBytes)} free; expand the volume or free up space");
        }
    }

    /// <summary>Bytes available to the current user on the directory's file system.</summary>
    public static long FreeBytesAt(string directory) => new DriveInfo(directory).AvailableFreeSpace;
}
