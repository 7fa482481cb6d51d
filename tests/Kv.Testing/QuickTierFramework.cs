using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Testing;

/// <summary>Limits <c>dotnet test</c> to the quick tier. A default filter cannot do that, because xunit refuses to
/// combine it with a user's filter of another syntax. Test explorers and <c>tests/run.sh</c> see every test.</summary>
public sealed class QuickTierFramework : XunitTestFramework
{
    /// <summary>Whether <c>dotnet test</c> started this program. It passes the name of its protocol.</summary>
    public static bool IsDotnetTest { get; } = Environment.GetCommandLineArgs().Contains("dotnettestcli");

    protected override ITestFrameworkDiscoverer CreateDiscoverer(Assembly assembly)
    {
        var all = (XunitTestFrameworkDiscoverer)base.CreateDiscoverer(assembly);
        if (!IsDotnetTest)
            return all;

        // A filter usually matches tests of only one project, and exit code 8 means that a project ran no test.
        // An option in the project file would also reach "dotnet run", whose runner refuses it.
        Environment.SetEnvironmentVariable("TESTINGPLATFORM_EXITCODE_IGNORE", "8");
        return new QuickDiscoverer(all.TestAssembly);
    }

    private sealed class QuickDiscoverer(IXunitTestAssembly assembly) : XunitTestFrameworkDiscoverer(assembly)
    {
        protected override ValueTask<bool> FindTestsForMethod(
            IXunitTestMethod testMethod,
            ITestFrameworkDiscoveryOptions discoveryOptions,
            Func<ITestCase, ValueTask<bool>> discoveryCallback)
        {
            bool isQuick = testMethod.Traits.TryGetValue(nameof(QuickAttribute.Tier), out var tiers)
                && tiers.All(tier => tier == QuickAttribute.Tier);
            return isQuick ? base.FindTestsForMethod(testMethod, discoveryOptions, discoveryCallback) : new(true);
        }
    }
}
