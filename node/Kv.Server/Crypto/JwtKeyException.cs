namespace Kv.Server.Crypto;

/// <summary>The JWT options or keys are invalid. The message uses etcd's text where there is one, and never contains
/// key material.</summary>
internal sealed class JwtKeyException(string message, Exception? cause = null) : Exception(message, cause)
{
    public static JwtKeyException Missing => new("auth: missing key data");

    public static JwtKeyException Mismatch => new("auth: public and private keys don't match");
}
