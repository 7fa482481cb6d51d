namespace Kv.Store;

/// <summary>The type of a membership change. The values match raftpb.</summary>
public enum MemberChange
{
    AddVoter = 0,
    Remove = 1,
    Update = 2,
    AddLearner = 3,
}
