namespace Kv.Server.Tls;

/// <summary>The other side of a connection, and which side opened it.</summary>
internal enum ConnectionKind
{
    FromClient,
    FromPeer,
    ToPeer,
}
