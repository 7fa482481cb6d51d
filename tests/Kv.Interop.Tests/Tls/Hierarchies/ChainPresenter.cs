using System.Net;
using System.Net.Sockets;
using Org.BouncyCastle.Security;
using Org.BouncyCastle.Tls;
using Org.BouncyCastle.Tls.Crypto;
using Org.BouncyCastle.Tls.Crypto.Impl.BC;

namespace Kv.Interop.Tests.Tls.Hierarchies;

/// <summary>Shows the certificates of a hierarchy in a handshake, and finds out whether the other side accepts them.
/// It uses Bouncy Castle, because OpenSSL refuses to send weak or malformed certificates.</summary>
internal static class ChainPresenter
{
    private const int HangMilliseconds = 30_000;
    private const int SilenceMilliseconds = 500;

    private static readonly BcTlsCrypto Crypto = new();

    /// <summary>Calls a member's port. The member has accepted the certificates if it answers a request.</summary>
    public static bool IsAcceptedAsCaller(Hierarchy hierarchy, string address)
    {
        using var connection = new TcpClient();
        connection.ReceiveTimeout = HangMilliseconds;
        connection.Connect(IPEndPoint.Parse(address));
        return ReceivesData(connection, stream =>
        {
            var tls = new TlsClientProtocol(stream);
            tls.Connect(new Caller(hierarchy));
            tls.Stream.Write("GET /version HTTP/1.1\r\nHost: member\r\n\r\n"u8);
            return tls.Stream;
        });
    }

    /// <summary>Answers a member that has dialed. The member has accepted the certificates if it sends a request.
    /// Returns null if it stays silent, as it does if it has canceled the request and keeps the connection for later.
    /// </summary>
    public static bool? IsAcceptedAsServer(Hierarchy hierarchy, TcpClient connection)
    {
        connection.ReceiveTimeout = SilenceMilliseconds;
        try
        {
            return ReceivesData(connection, stream =>
            {
                var tls = new TlsServerProtocol(stream);
                tls.Accept(new Server(hierarchy));
                return tls.Stream;
            });
        }
        catch (IOException fault) when (IsTimeout(fault))
        {
            return null;
        }
    }

    private static bool ReceivesData(TcpClient connection, Func<Stream, Stream> shakeHands)
    {
        connection.NoDelay = true;
        try
        {
            return shakeHands(connection.GetStream()).ReadByte() >= 0;
        }
        catch (IOException fault) when (!IsFaultOfTest(fault))
        {
            return false;
        }
    }

    // A hang, or a bug in this class, must not count as a refusal.
    private static bool IsFaultOfTest(IOException fault) => IsTimeout(fault) || fault
        is TlsFatalAlert { AlertDescription: AlertDescription.internal_error, InnerException: not IOException };

    private static bool IsTimeout(IOException fault) =>
        fault.GetBaseException() is SocketException { SocketErrorCode: SocketError.TimedOut };

    private static ProtocolVersion[] VersionsOf(Hierarchy hierarchy) =>
        (hierarchy.UsesTls12 ? ProtocolVersion.TLSv12 : ProtocolVersion.TLSv13).Only();

    private static BcDefaultTlsCredentialedSigner CredentialsOf(Hierarchy hierarchy, TlsContext context)
    {
        TlsCertificate[] chain = [.. hierarchy.Sent.Select(each => new UnparsedCertificate(each))];
        Certificate message = hierarchy.UsesTls12
            ? new Certificate(chain)
            : new Certificate([], [.. chain.Select(each => new CertificateEntry(each, extensions: null))]);
        int scheme = hierarchy.Leaf.Key.Name switch
        {
            "P-256" => SignatureScheme.ecdsa_secp256r1_sha256,
            "P-384" => SignatureScheme.ecdsa_secp384r1_sha384,
            "P-521" => SignatureScheme.ecdsa_secp521r1_sha512,
            "Ed25519" => SignatureScheme.ed25519,
            _ => SignatureScheme.rsa_pss_rsae_sha256,
        };
        return new BcDefaultTlsCredentialedSigner(
            new TlsCryptoParameters(context),
            Crypto,
            PrivateKeyFactory.CreateKey(hierarchy.Leaf.Key.PrivateKey),
            message,
            SignatureScheme.GetSignatureAndHashAlgorithm(scheme));
    }

    private sealed class UnparsedCertificate(Issued issued) : BcTlsRawKeyCertificate(Crypto, issued.Draft.Key.PublicKey)
    {
        public override byte[] GetEncoded() => issued.Bytes;
    }

    private sealed class Caller(Hierarchy hierarchy) : DefaultTlsClient(ChainPresenter.Crypto), TlsAuthentication
    {
        public override TlsAuthentication GetAuthentication() => this;

        public void NotifyServerCertificate(TlsServerCertificate serverCertificate) =>
            Assert.False(serverCertificate.Certificate.IsEmpty);

        public TlsCredentials GetClientCredentials(CertificateRequest certificateRequest) =>
            CredentialsOf(hierarchy, m_context);

        protected override ProtocolVersion[] GetSupportedVersions() => VersionsOf(hierarchy);

        // In TLS 1.2, OpenSSL accepts a client's certificate only on a curve that the client has offered, as Go's does.
        protected override IList<int> GetSupportedGroups(IList<int> namedGroupRoles) =>
            [NamedGroup.x25519, NamedGroup.secp256r1, NamedGroup.secp384r1, NamedGroup.secp521r1];
    }

    private sealed class Server(Hierarchy hierarchy) : DefaultTlsServer(ChainPresenter.Crypto)
    {
        public override TlsCredentials GetCredentials() => CredentialsOf(hierarchy, m_context);

        protected override ProtocolVersion[] GetSupportedVersions() => VersionsOf(hierarchy);

        protected override int[] GetSupportedCipherSuites() =>
        [
            CipherSuite.TLS_AES_128_GCM_SHA256,
            hierarchy.Leaf.Key.IsRsa
                ? CipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
                : CipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
        ];
    }
}
