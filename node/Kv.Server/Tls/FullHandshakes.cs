using System.Runtime.InteropServices;

namespace Kv.Server.Tls;

/// <summary>Turns session resumption off for single connections. A resumed session would not show the client's chain
/// again, which revocation and a new CA need. With SslStream's own switch, each connection gets a new OpenSSL context.
/// <para>SslStream does not expose its OpenSSL objects, but OpenSSL calls a registered function for each new
/// connection. That function configures the connections that are created after <see cref="TryRequire"/>, in the same
/// asynchronous flow. It also postpones the check of their certificates.</para></summary>
internal static unsafe class FullHandshakes
{
    private const int ConnectionClass = 0; // CRYPTO_EX_INDEX_SSL
    private const ulong NoTicket = 1 << 14; // SSL_OP_NO_TICKET

    private static readonly AsyncLocal<bool> IsRequired = new();
    private static readonly Lazy<nint> Library = new(Register);
    private static volatile bool _isProven;

    /// <summary>Applies to the handshakes that the calling asynchronous method starts. If it returns false, the caller
    /// must use SslStream's switch. It does so until a handshake has shown that the runtime uses this OpenSSL.
    /// </summary>
    public static bool TryRequire()
    {
        IsRequired.Value = Library.Value != 0;
        return _isProven;
    }

    private static nint Register()
    {
        if (!NativeLibrary.TryLoad("libssl.so.3", out nint library))
            return 0;
        var register = (delegate* unmanaged<int, nint, nint, void*, nint, nint, int>)
            NativeLibrary.GetExport(library, "CRYPTO_get_ex_new_index");
        delegate* unmanaged<nint, nint, nint, int, nint, nint, void> onCreated = &OnCreated;
        return register(ConnectionClass, 0, 0, onCreated, 0, 0) < 0 ? 0 : library;
    }

    [UnmanagedCallersOnly]
    private static void OnCreated(nint connection, nint data, nint slots, int index, nint number, nint pointer)
    {
        if (!IsRequired.Value)
            return;

        // Issue no tickets. A session of TLS 1.2 still gets an ID, but cannot be resumed.
        _ = ((delegate* unmanaged<nint, nuint, int>)Find("SSL_set_num_tickets"))(connection, 0);
        _ = ((delegate* unmanaged<nint, ulong, ulong>)Find("SSL_set_options"))(connection, NoTicket);
        ((delegate* unmanaged<nint, delegate* unmanaged<nint, int, int>, void>)
            Find("SSL_set_not_resumable_session_callback"))(connection, &IsNotResumable);

        // A port with the same certificate shares the context. OpenSSL resumes only sessions with the same label.
        var label = Guid.NewGuid();
        _ = ((delegate* unmanaged<nint, Guid*, int, int>)Find("SSL_set_session_id_context"))(
            connection, &label, sizeof(Guid));
        _isProven = true;
        PostponeVerdict(connection);
    }

    // SslStream asks our callback as soon as a certificate arrives, which is before the client has proved that it has
    // the key. Any caller could then make us search a path, and count as a user of that certificate. If SslStream has
    // not asked the callback by the end of the handshake, it asks then.
    private static void PostponeVerdict(nint connection)
    {
        nint context = ((delegate* unmanaged<nint, nint>)Find("SSL_get_SSL_CTX"))(connection);
        if (context == 0)
            return;
        ((delegate* unmanaged<nint, delegate* unmanaged<nint, nint, int>, nint, void>)
            Find("SSL_CTX_set_cert_verify_callback"))(context, &LeaveVerdictToSslStream, 0);
    }

    [UnmanagedCallersOnly]
    private static int LeaveVerdictToSslStream(nint certificates, nint argument) => 1;

    [UnmanagedCallersOnly]
    private static int IsNotResumable(nint connection, int isForwardSecure) => 1;

    private static nint Find(string name) => NativeLibrary.GetExport(Library.Value, name);
}
