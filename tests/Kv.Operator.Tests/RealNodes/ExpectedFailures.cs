namespace Kv.Operator.Tests.RealNodes;

/// <summary>The operator's known defects on real nodes. A listed test runs in full, and only the one defect that it
/// passes to <see cref="Check"/> is tolerated. Once the defect is fixed, the test fails until its entry is removed.
/// </summary>
internal static class ExpectedFailures
{
    // Maps a test method's name to the cause of its failure.
    private static readonly Dictionary<string, string> Causes = [];

    /// <param name="defect">Describes the defect that the current test observed, if any.</param>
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
