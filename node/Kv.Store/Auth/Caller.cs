namespace Kv.Store;

/// <summary>The user identified by a token or certificate; anonymous if auth is disabled. It carries the auth revision
/// at which the credentials were checked, or the one in the JWT, so that later permission changes can be detected. Only
/// an anonymous caller has revision 0.</summary>
public readonly record struct Caller
{
    private readonly string? _userName;

    public Caller(string userName, ulong authRevision)
    {
        _userName = userName;
        AuthRevision = authRevision;
    }

    public string UserName => _userName ?? "";

    public ulong AuthRevision { get; }

    internal CheckPurpose Purpose { get; init; }

    /// <summary>Whether there is neither token nor certificate.</summary>
    public bool IsAnonymous => AuthRevision == 0;
}
