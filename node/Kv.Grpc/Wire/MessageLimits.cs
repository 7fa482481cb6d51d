namespace Kv.Grpc.Wire;

/// <summary>The maximum size of a received message, and whether the sender has announced gzip.</summary>
internal readonly record struct MessageLimits(int ReceiveMaxBytes, bool MayBeCompressed);
