using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Runs tests in source order. Each leaves a healthy cluster for the next, and creates one if there is none.
/// </summary>
public sealed class SourceOrderer : ITestCaseOrderer
{
    public IReadOnlyCollection<TTestCase> OrderTestCases<TTestCase>(IReadOnlyCollection<TTestCase> testCases)
        where TTestCase : notnull, ITestCase => [.. testCases.OrderBy(each => each.SourceLineNumber)];
}
