namespace Kv.Operator.Clusters.Model;

/// <summary>Something that is wrong, as a status shows it.</summary>
/// <param name="Reason">One word, on which users alert. docs/troubleshooting.md lists them.</param>
/// <param name="Message">The cause, and the cure if it is known.</param>
public sealed record Problem(string Reason, string Message);
