namespace Kv.Replication;

/// <summary>Receives the progress of one traced request. Untraced requests pay only for a null check.</summary>
public interface IProposalTrace
{
    /// <summary>Called on the apply thread just before the committed entry is applied. Must be fast.</summary>
    void OnApplying(ulong term, ulong index);
}
