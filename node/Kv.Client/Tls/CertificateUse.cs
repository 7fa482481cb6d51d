namespace Kv.Client.Tls;

/// <summary>The role in which a certificate is presented.</summary>
public enum CertificateUse
{
    /// <summary>Server authentication.</summary>
    Serving,

    /// <summary>Client authentication.</summary>
    Calling,
}
