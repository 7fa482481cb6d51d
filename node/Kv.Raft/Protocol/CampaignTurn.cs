namespace Kv.Raft;

/// <summary>In which part of the random election timeout a follower campaigns. Its leader sends it with each heartbeat.
/// No timeout gets longer than it can be without priorities.</summary>
internal enum CampaignTurn
{
    Any,
    Early,
    Late,
}
