using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Kv.Node.Tests.Structure;

/// <summary>Finds the dependencies between the folders of a project. The root folder is ".". Program.cs may use
/// everything.</summary>
internal sealed class FolderGraph
{
    private readonly Dictionary<(string From, string To), string> _uses = [];

    /// <param name="sources">The project's files, with paths relative to the project.</param>
    public FolderGraph(IEnumerable<(string Path, string Text)> sources)
    {
        SyntaxTree[] trees = [.. sources.Select(each => CSharpSyntaxTree.ParseText(each.Text, path: each.Path))];
        var compilation = CSharpCompilation.Create(
            "project", trees, [MetadataReference.CreateFromFile(typeof(object).Assembly.Location)]);
        ILookup<string, string> folders = compilation.GetSymbolsWithName(_ => true)
            .Where(IsFollowed).ToLookup(symbol => symbol.Name, FolderOf);
        foreach (SyntaxTree tree in trees.Where(tree => tree.FilePath != "Program.cs"))
            AddUses(compilation.GetSemanticModel(tree), folders);
    }

    /// <summary>Returns one line of source for each dependency that is part of a cycle.</summary>
    public IEnumerable<string> Cycles() => UsesWhere((from, to) => Reaches(to, from, []));

    public IEnumerable<string> UsesWhere(Func<string, string, bool> isWanted) =>
        _uses.Where(use => isWanted(use.Key.From, use.Key.To)).Select(use => use.Value);

    private void AddUses(SemanticModel model, ILookup<string, string> folders)
    {
        string from = FolderOf(model.SyntaxTree);
        foreach (SimpleNameSyntax name in model.SyntaxTree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
        {
            // Binding is slow, so bind only names that could add a dependency.
            string text = name.Identifier.Text;
            IEnumerable<string> possible = folders[text].Concat(folders[text + "Attribute"]);
            if (possible.All(to => to == from || _uses.ContainsKey((from, to))))
                continue;
            SymbolInfo bound = model.GetSymbolInfo(name);
            ISymbol? symbol = bound.Symbol ?? bound.CandidateSymbols.FirstOrDefault();
            if (symbol is IMethodSymbol { MethodKind: MethodKind.Constructor })
                symbol = symbol.ContainingType;
            if (symbol is not { Locations: [{ IsInSource: true }, ..] } || !IsFollowed(symbol))
                continue;
            string target = FolderOf(symbol);
            int line = name.GetLocation().GetLineSpan().StartLinePosition.Line + 1;
            if (target != from)
                _uses.TryAdd((from, target), $"{model.SyntaxTree.FilePath}:{line}: uses {text} of folder '{target}'");
        }
    }

    private bool Reaches(string from, string goal, HashSet<string> seen) =>
        from == goal || (seen.Add(from) && _uses.Keys.Any(use => use.From == from && Reaches(use.To, goal, seen)));

    private static bool IsFollowed(ISymbol symbol) =>
        symbol is INamedTypeSymbol { ContainingType: null } or IMethodSymbol { IsExtensionMethod: true };

    private static string FolderOf(ISymbol symbol) => FolderOf(symbol.Locations[0].SourceTree!);

    private static string FolderOf(SyntaxTree tree) =>
        Path.GetDirectoryName(tree.FilePath) is { Length: > 0 } folder ? folder : ".";
}
