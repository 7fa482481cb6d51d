using System.Runtime.CompilerServices;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>A test of a situation that the sandbox cannot produce.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class RealFactAttribute : FactAttribute
{
    public RealFactAttribute(
        [CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber)
    {
        if (!RealCluster.IsPresent)
            Skip = "Needs real nodes; see tests/README.md.";
    }
}
