using Kv.Operator.Api;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

[Quick]
public sealed class ProtectionPolicyTests
{
    [Fact]
    public void The_policy_answers_the_operators_test_with_the_code_that_the_operator_expects()
    {
        string policy = File.ReadAllText(Path.Combine(ChartFiles.Operator, "templates", "deletion-protection.yaml"));

        Assert.Contains($"'{Names.TestProtection}'", policy, StringComparison.Ordinal);
        Assert.Contains($"message: {DeletionProtection.DenialCode}", policy, StringComparison.Ordinal);
    }
}
