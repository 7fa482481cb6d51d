using System.Runtime.CompilerServices;
using Xunit.Sdk;

namespace Kv.Operator.Tests.Programs;

/// <summary>Tells cleanup code inside a test whether the test may be failing. Its result is not known yet.</summary>
internal static class FailedAssertions
{
    private static volatile bool _haveOccurred;

    /// <summary>Whether any test of this run has failed an assertion or has timed out.</summary>
    public static bool HaveOccurred => _haveOccurred;

    [ModuleInitializer]
    internal static void Watch() => AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
    {
        if (thrown.Exception is XunitException or TimeoutException)
            _haveOccurred = true;
    };
}
