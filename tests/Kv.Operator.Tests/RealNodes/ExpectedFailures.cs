namespace Kv.Operator.Tests.RealNodes;

/// <summary>The operator's known defects on real nodes. A listed test runs in full, and only the one defect that it
/// passes to <see cref="Check"/> is tolerated. Once the defect is fixed, the test fails until its entry is removed.
/// </summary>
internal static class ExpectedFailures
{
    private static readonly Dictionary<string, string> Causes = new()
    {
        [nameof(NodeLossTests.A_member_on_a_node_that_is_switched_off_is_replaced)] =
            "RepairRules waits for a Terminating pod, which no kubelet is left to end.",
        [nameof(NodeLossTests.A_member_on_a_node_that_is_cut_off_is_replaced)] =
            "RepairRules waits for a Terminating pod, whose kubelet cannot learn of the deletion.",
        [nameof(ContainerTests.Repeated_OOM_kills_do_not_cost_a_member_its_volume)] =
            "FoundReader takes an OOM kill for a crash, and RepairRules takes five restarts for damaged data.",
        [nameof(ContainerTests.A_crashing_sidecar_does_not_cost_a_member_its_volume)] =
            "FoundReader reads the first container status, which is the sidecar's.",
        [nameof(ContainerTests.A_snapshot_completes_beside_a_healthy_sidecar)] =
            "JobAnswer reads the first container status, which is the sidecar's.",
        [nameof(NamespacePolicyTests.A_snapshot_completes_under_a_quota_without_default_limits)] =
            "The snapshot Job sets no resources, so the quota rejects its pod.",
    };

    /// <param name="defect">What the current test saw, if it saw the defect.</param>
    public static void Check(bool hasDefect, string defect)
    {
        string test = TestContext.Current.TestMethod!.MethodName;
        string? cause = Causes.GetValueOrDefault(test);
        Judge(isListed: cause is not null, hasDefect, defect);
        if (hasDefect)
            Console.Error.WriteLine($"EXPECTED FAILURE {test}: {defect} Cause: {cause}");
    }

    public static void Judge(bool isListed, bool hasDefect, string defect)
    {
        if (isListed)
            Assert.True(hasDefect, $"This test passes now. Remove it from {nameof(ExpectedFailures)}.cs.");
        else
            Assert.False(hasDefect, defect);
    }
}
