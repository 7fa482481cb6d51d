using System.Reflection;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Plugin.Fields;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

/// <summary>The plugin takes its names from Kv.Operator.Api when it is compiled.</summary>
[Quick]
public sealed class SharedNameTests
{
    private static readonly Assembly Program = typeof(FieldPaths).Assembly;

    [Fact]
    public void A_chain_of_properties_becomes_a_JSON_path()
    {
        Assert.Equal("seal.calledOff", FieldPaths.PathOf(nameof(KvClusterStatus.Seal.CalledOff)));
        Assert.Equal("s3", FieldPaths.PathOf(nameof(SnapshotDestination.S3)));
        Assert.Throws<ArgumentException>(() => FieldPaths.PathOf("Seal"));
    }

    [Fact]
    public void Every_field_of_the_plugin_has_a_path()
    {
        FieldInfo[] fields =
        [
            .. Program.GetTypes().Where(type => type.Namespace == typeof(FieldPaths).Namespace && !type.IsNested)
                .SelectMany(type => type.GetFields()),
        ];

        Assert.NotEmpty(fields);
        Assert.All(fields, field => Assert.Matches(@"^[a-z]\w*(\.[a-z]\w*)*$", (string)field.GetValue(null)!));
    }

    /// <summary>The published plugin lacks these assemblies, so a command that used one would crash. Other tests
    /// would not notice, because their folder has all three.</summary>
    [Theory]
    [InlineData("Kv.Operator.Api")]
    [InlineData("Kv.Kubernetes")]
    [InlineData("KubernetesClient")]
    public void The_plugin_runs_without(string assembly) =>
        Assert.DoesNotContain(assembly, Program.GetReferencedAssemblies().Select(each => each.Name));

    /// <summary>The operator writes these values from its enums, so the compiler cannot compare them.</summary>
    [Fact]
    public void The_API_has_the_names_of_the_operators_enums()
    {
        Assert.Equal(Enum.GetNames<MemberPhase>(), ValuesOf(typeof(MemberPhases)));
        Assert.Equal(Enum.GetNames<HibernationStep>(), ValuesOf(typeof(HibernationSteps)));
        Assert.Equal(Enum.GetNames<TlsMode>(), ValuesOf(typeof(TlsModes)));
        Assert.Empty(Enum.GetNames<BlockReason>().Except(ValuesOf(typeof(Reasons))));
    }

    private static string[] ValuesOf(Type constants) =>
        [.. constants.GetFields().Select(field => (string)field.GetRawConstantValue()!)];
}
