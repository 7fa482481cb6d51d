using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Tests.Programs;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class ModelTests
{
    [Fact]
    public void An_object_that_was_read_has_a_kind_metadata_spec_and_status()
    {
        var pod = KubernetesJson.Deserialize<V1Pod>("{}");

        Assert.Equal(("v1", "Pod"), (pod.ApiVersion, pod.Kind));
        Assert.All<object>([pod.Metadata, pod.Spec, pod.Status], Assert.NotNull);
    }

    /// <summary>The models start with null members, so such an initializer compiles but throws.</summary>
    [Fact]
    public void No_initializer_fills_a_member_without_creating_it()
    {
        static IEnumerable<(string File, string Text)> Sources(string folder) => Directory
            .EnumerateFiles(Path.Combine(ChartFiles.Root, folder), "*.cs", SearchOption.AllDirectories)
            .Select(file => (file, File.ReadAllText(file)));

        Assert.All(
            Sources("operator").Concat(Sources("tests/Kv.Operator.Tests")),
            source => Assert.DoesNotMatch(@"\b(Metadata|Spec|Status|Template|Labels|Names) =\s+\{", source.Text));
    }

    [Theory]
    [InlineData("1m", 1)]
    [InlineData("1.1Gi", 1_181_116_007)]
    public void Whole_units_are_rounded_up(string text, long expected) =>
        Assert.Equal(expected, new ExactQuantity(text).RoundUp());

    [Fact]
    public void A_new_object_says_its_kind_and_has_no_field_that_was_not_set()
    {
        var lease = new V1Lease { Metadata = new() { Name = "l" } };

        Assert.Equal(
            """{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"l"}}""",
            KubernetesJson.Serialize(lease));
    }

    [Theory]
    [InlineData("2026-11-23T05:00:01Z", 0)]
    [InlineData("2026-11-23T05:00:01.5Z", 5_000_000)]
    [InlineData("2026-11-23T05:00:01.123456Z", 1_234_560)]
    [InlineData("2026-11-23T05:00:01.123456789Z", 1_234_568)]
    [InlineData("2026-11-23T07:00:01.000000000+02:00", 0)]
    public void Times_are_read_with_any_number_of_digits(string text, long ticksOfSecond)
    {
        var meta = KubernetesJson.Deserialize<V1ObjectMeta>($$"""{"creationTimestamp":"{{text}}"}""");

        var expected = new DateTime(2026, 11, 23, 5, 0, 1, DateTimeKind.Utc).AddTicks(ticksOfSecond);
        Assert.Equal(DateTimeKind.Utc, meta.CreationTimestamp!.Value.Kind);
        Assert.InRange((meta.CreationTimestamp.Value - expected).Ticks, -10, 10);
        Assert.Contains("2026-11-23T05:00:01Z", KubernetesJson.Serialize(meta), StringComparison.Ordinal);
    }

    [Fact]
    public void The_times_of_a_lease_are_written_with_six_digits()
    {
        var spec = new V1LeaseSpec { RenewTime = new DateTime(2026, 1, 2, 3, 4, 5, DateTimeKind.Utc) };

        Assert.Equal("""{"renewTime":"2026-01-02T03:04:05.000000Z"}""", KubernetesJson.Serialize(spec));
    }

    [Fact]
    public void An_invalid_timestamp_throws_JsonException() =>
        Assert.Throws<JsonException>(() =>
            KubernetesJson.Deserialize<V1ObjectMeta>("""{"creationTimestamp":"soon"}"""));

    [Theory]
    [InlineData("1Gi", "1024Mi")]
    [InlineData("500m", "0.5")]
    [InlineData("1e3", "1k")]
    [InlineData("1E", "1000P")]
    [InlineData("1E3", "1000")]
    [InlineData("100n", "0.1u")]
    [InlineData("1.5Gi", "1536Mi")]
    [InlineData("+2", "2")]
    public void Quantities_are_equal_by_value_and_keep_their_spelling(string left, string right)
    {
        Assert.Equal(new ExactQuantity(left).ToDecimal(), new ExactQuantity(right).ToDecimal());
        Assert.Equal(left, KubernetesJson.Clone<ResourceQuantity>(new ExactQuantity(left)).ToString());
    }

    [Theory]
    [InlineData("")]
    [InlineData("Gi")]
    [InlineData("1 Gi")]
    [InlineData("1gi")]
    [InlineData("1Kib")]
    [InlineData(" 1")]
    [InlineData("1e999999999")]
    [InlineData("9999999999999999999Ei")]
    public void An_invalid_quantity_keeps_its_text_but_has_no_value(string text)
    {
        Assert.Null(QuantityText.Parse(text));
        var read = KubernetesJson.Deserialize<ResourceQuantity>(JsonSerializer.Serialize(text));
        Assert.Equal(text, read.ToString());
        Assert.Equal(0, read.ToDecimal());
    }

    [Fact]
    public void A_copy_shares_nothing_with_the_original()
    {
        var secret = new V1Secret { Data = new Dictionary<string, byte[]> { ["k"] = [1, 2] } };

        var copy = KubernetesJson.Clone(secret);
        copy.Data!["k"][0] = 9;

        Assert.Equal(1, secret.Data["k"][0]);
    }
}
