using System.Runtime.CompilerServices;
using Kv.Testing;

namespace Kv.Simulation.Tests.Mutations;

/// <summary>mutations.sh injects bugs by applying patches, but is too slow for every test run. This test checks only
/// that the patches still apply.</summary>
[Quick(ReadsSource = true)]
public sealed class MutationTests
{
    private const string HunkSeparator = "@@";

    [Fact]
    public void Each_patch_applies_to_the_source()
    {
        string[] patches = Directory.GetFiles(Folder(), "*.patch");

        Assert.NotEmpty(patches);
        Assert.All(patches, patch =>
        {
            string[] lines = File.ReadAllLines(patch);
            string source = File.ReadAllText(Path.Combine(Folder(), "../../..", lines[0]["--- a/".Length..]));
            foreach (string textBefore in ReadTextBeforeEachHunk(lines))
                Assert.Contains(textBefore, source, StringComparison.Ordinal);
        });
    }

    private static string[] ReadTextBeforeEachHunk(string[] patchLines)
    {
        // The first two lines name the file, and each hunk begins with a line that gives its place.
        IEnumerable<string> linesBefore = patchLines.Skip(3).Where(line => line[0] != '+')
            .Select(line => line[0] == '@' ? HunkSeparator : line[1..]);
        return string.Join('\n', linesBefore).Split($"\n{HunkSeparator}\n");
    }

    private static string Folder([CallerFilePath] string thisFile = "") => Path.GetDirectoryName(thisFile)!;
}
