using Kv.Operator.Clusters.Planning;

namespace Kv.Operator.Clusters.Recording;

internal static class StepMessage
{
    /// <summary>Returns the text with which the status and its conditions describe a step.</summary>
    public static string Describe(this Step step) => EventText.Of(step.Action);
}
