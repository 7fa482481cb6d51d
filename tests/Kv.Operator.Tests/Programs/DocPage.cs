namespace Kv.Operator.Tests.Programs;

/// <summary>A Markdown file, named by its path from the root of the repository.</summary>
internal sealed record DocPage(string Name, string Text)
{
    private static readonly string[] BuildFolders = ["artifacts", "bin", "obj", "node_modules"];

    public static IReadOnlyList<DocPage> All { get; } =
    [
        .. FilesBelow(ChartFiles.Root).Order(StringComparer.Ordinal)
            .Select(path => new DocPage(Path.GetRelativePath(ChartFiles.Root, path), File.ReadAllText(path))),
    ];

    /// <summary>The contents of a page's code blocks in one language.</summary>
    public static string[] Blocks(string page, string language) =>
    [
        .. All.Single(each => each.Name == page).Text.Split($"```{language}\n").Skip(1)
            .Select(rest => rest.Split("```")[0]),
    ];

    private static IEnumerable<string> FilesBelow(string folder) => Directory.EnumerateFiles(folder, "*.md").Concat(
        Directory.EnumerateDirectories(folder)
            .Where(each => Path.GetFileName(each) is var name && name[0] != '.' && !BuildFolders.Contains(name))
            .SelectMany(FilesBelow));
}
