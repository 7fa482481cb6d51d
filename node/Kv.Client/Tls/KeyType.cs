namespace Kv.Client.Tls;

/// <summary>The types of keys with which Go verifies signatures.</summary>
internal enum KeyType
{
    Other,
    Rsa,
    Ecdsa,
    Ed25519,
}
