using Kv.Files.Pages;

namespace Kv.Node.Tests.Pages;

internal static class TestFiles
{
    public const string Path = "/db";

    /// <summary>Uses small sizes, so that files have many pages and are often grown and remapped.</summary>
    public static PageFileOptions RandomOptions(Random random) => new()
    {
        PageSize = random.Next(3) == 0 ? 1024 : 4096,
        ReservedBytes = 1 << random.Next(16, 24),
        GrowBytes = 1 << random.Next(12, 18),
        StoreFreeList = random.Next(3) == 0,
    };
}
