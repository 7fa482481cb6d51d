namespace Kv.Operator.Tests.Docs;

/// <summary>Tests that follow the pages. Each starts many programs, so they run one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class DocsCollection
{
    public const string Name = "Commands of the pages";
}
