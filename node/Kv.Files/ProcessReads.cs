using System.Globalization;

namespace Kv.Files;

/// <summary>How much this process has read from disks.</summary>
public static class ProcessReads
{
    /// <summary>The kernel's count, which includes page faults in a mapped database.</summary>
    public static long CountBytes()
    {
        const string Name = "read_bytes:";
        try
        {
            string? line = UserFile.ReadText("/proc/self/io").Split('\n')
                .FirstOrDefault(each => each.StartsWith(Name, StringComparison.Ordinal));
            return long.TryParse(line?[Name.Length..], CultureInfo.InvariantCulture, out long bytes) ? bytes : 0;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return 0; // Some kernels do not count reads.
        }
    }
}
