using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Kv.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Kv.Node.Tests;

/// <summary>Checks the lists in tests/banned. The analyzer ignores an entry that matches no API, and bans only the
/// overloads that are listed.</summary>
[Quick(ReadsSource = true)]
public sealed class BannedApiTests
{
    private static readonly CSharpCompilation Framework = CSharpCompilation.Create(
        "Framework",
        references: Directory.GetFiles(RuntimeEnvironment.GetRuntimeDirectory(), "System.*.dll")
            .Select(path => MetadataReference.CreateFromFile(path)));

    [Theory]
    [InlineData("All")]
    [InlineData("Node")]
    [InlineData("Deterministic")]
    [InlineData("Tests")]
    public void Each_entry_names_an_API_and_no_overload_is_missing(string list)
    {
        string path = Path.Combine(SourceFolder(), $"../banned/BannedSymbols.{list}.txt");
        string[] ids = [.. File.ReadLines(path).Select(line => line.Split(';')[0])];

        Assert.NotEmpty(ids);
        Assert.All(ids, id =>
        {
            ISymbol? symbol = DocumentationCommentId.GetFirstSymbolForDeclarationId(id, Framework);
            Assert.NotNull(symbol);
            IEnumerable<ISymbol> overloads = symbol.ContainingType?.GetMembers(symbol.Name) ?? [];
            Assert.All(
                overloads.Where(overload => overload.DeclaredAccessibility == Accessibility.Public),
                overload => Assert.Contains(overload.GetDocumentationCommentId(), ids));
        });
    }

    private static string SourceFolder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
