namespace Kv.Server.Consensus;

/// <summary>The result of a logged request. Its header must carry <paramref name="Revision"/>, at which the request was
/// applied. By the time the response is sent, the store's current revision may belong to another write.</summary>
internal readonly record struct Applied<TResponse>(TResponse Response, long Revision);
