using Kv.Peers;

namespace Kv.Server.Corruption;

/// <summary>A peer's reply to a hash request.</summary>
/// <param name="Hash">Null if the request failed; <paramref name="Error"/> then holds the reason.</param>
internal sealed record HashReply(ulong Member, IReadOnlyList<string> Urls, PeerHash? Hash, string Error = "");
