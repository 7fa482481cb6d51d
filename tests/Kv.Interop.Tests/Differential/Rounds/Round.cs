namespace Kv.Interop.Tests.Differential;

/// <summary>A part of a run with one fault, together with all that the model has answered in it.</summary>
/// <param name="Opening">The write that is sent just before the fault begins.</param>
/// <param name="Steps">The operations during the fault. A step is one write, or several concurrent reads.</param>
/// <param name="LiveWatches">The watchers that are open during the steps.</param>
/// <param name="Audit">What each member must answer after the fault has ended.</param>
internal sealed record Round(
    Fault Fault, Exchange Opening, IReadOnlyList<Exchange[]> Steps, IReadOnlyList<WatchLog> LiveWatches, Audit Audit);
