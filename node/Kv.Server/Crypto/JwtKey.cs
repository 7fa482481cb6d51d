namespace Kv.Server.Crypto;

/// <summary>Signs and verifies tokens with one algorithm. Thread-safe.</summary>
internal abstract class JwtKey(JwtAlgorithm algorithm)
{
    public JwtAlgorithm Algorithm => algorithm;

    /// <summary>False if only the public key is configured. The member can then verify tokens but not issue them.
    /// </summary>
    public abstract bool CanSign { get; }

    public abstract byte[] Sign(byte[] text);

    /// <summary>Returns false for a wrong or malformed signature. Never throws.</summary>
    public abstract bool Verifies(byte[] text, byte[] signature);

    /// <summary>Creates a key from the contents of the key files. Pass null for a file that is not configured.
    /// </summary>
    /// <exception cref="JwtKeyException">There is no suitable key, or the public and private keys do not match.
    /// </exception>
    public static JwtKey Open(JwtAlgorithm algorithm, byte[]? publicKey, byte[]? privateKey) => algorithm.Family switch
    {
        JwtFamily.Hmac => HmacKey.Open(algorithm, privateKey),
        JwtFamily.Ecdsa => EcdsaKey.Open(algorithm, publicKey, privateKey),
        JwtFamily.Edwards => EdwardsKey.Open(algorithm, publicKey, privateKey),
        _ => RsaKey.Open(algorithm, publicKey, privateKey),
    };
}
