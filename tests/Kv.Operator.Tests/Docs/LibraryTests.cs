using System.Xml.Linq;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

[Quick]
public sealed class LibraryTests
{
    [Fact]
    public void The_page_lists_every_package_and_no_other()
    {
        var used = XDocument.Load(Path.Combine(ChartFiles.Root, "Directory.Packages.props"))
            .Descendants().Attributes("Include").Select(name => name.Value);

        var listed = File.ReadLines(Path.Combine(ChartFiles.Root, "docs/internals/libraries.md"))
            .TakeWhile(line => line != "## Our own code")
            .Where(line => line.StartsWith("| `", StringComparison.Ordinal))
            .SelectMany(line => line.Split('|')[1].Split(','))
            .Select(name => name.Trim(' ', '`'));

        Assert.Equal(used.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }
}
