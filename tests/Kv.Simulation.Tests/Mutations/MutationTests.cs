using System.Runtime.CompilerServices;
using Kv.Testing;

namespace Kv.Simulation.Tests.Mutations;

/// <summary>mutations.sh injects bugs by applying patches, but is too slow for every test run. This test checks only
/// that the patches still apply.</summary>
[Quick(ReadsSource = true)]
public sealed class MutationTests
{
    [Fact]
    public void Each_patch_applies_to_the_source()
    {
        string[] patches = Directory.GetFiles(Folder(), "*.patch");

        Assert.NotEmpty(patches);
        Assert.All(patches, patch =>
        {
            string[] lines = File.ReadAllLines(patch);
            string source = File.ReadAllText(Path.Combine(Folder(), "../../..", lines[0]["--- a/".Length..]));
            IEnumerable<string> before = lines.Skip(3).Where(line => line[0] != '+').Select(line => line[1..]);
            Assert.Contains(string.Join('\n', before), source, StringComparison.Ordinal);
        });
    }

    private static string Folder([CallerFilePath] string thisFile = "") => Path.GetDirectoryName(thisFile)!;
}
