using System.Collections.Frozen;

namespace Kv.Interop.Tests.Wire;

/// <summary>Rules that exclude recorded requests from the comparison. Exclusions are counted by reason.</summary>
public sealed class ApiRules(bool authEnforced, bool clusterVersionHeld)
{
    private const string GatewayPath = "a path that only the JSON gateway has";
    private const string GatewayBody = "a body that only the JSON gateway's reader takes, or its refusal";
    private const string Auth = "authentication stays off";

    private static readonly FrozenSet<string> AuthRefusals = FrozenSet.ToFrozenSet(
    [
        "etcdserver: user name is empty",
        "etcdserver: permission denied",
        "etcdserver: invalid auth token",
        "etcdserver: invalid auth management",
        "etcdserver: authentication failed, invalid user ID or password",
        "auth: authentication failed, password was given for no password user",
        "auth: user name is empty",
        "auth: permission denied",
    ]);

    private static readonly FrozenSet<string> AuthPaths = FrozenSet.ToFrozenSet(
        ["/v3/auth/enable", "/v3/auth/disable", "/v3/auth/status", "/v3/auth/authenticate"]);

    private bool _authRecordedOn;
    private bool _authWasRecordedOn;

    /// <summary>Whether the cluster version stays at 3.5 to allow a rollback to etcd 3.5. Responses then have no
    /// storage version, as in 3.5.</summary>
    public bool StorageVersionHeld => clusterVersionHeld;

    /// <summary>Whether tokens are sent along.</summary>
    public bool SendsTokens => authEnforced;

    /// <summary>Why the request is excluded, or null. Call it for every request in order, because it tracks whether
    /// authentication was enabled.</summary>
    public string? Exclusion(RecordedExchange line)
    {
        bool recordedOn = _authRecordedOn;
        _authRecordedOn = AuthAfter(line);
        _authWasRecordedOn |= _authRecordedOn;
        return NotForGrpc(line) ?? NotHere(line, recordedOn || _authRecordedOn);
    }

    private static string? NotForGrpc(RecordedExchange line)
    {
        bool called = line.Method == "POST" && ApiRoutes.Find(line.Path) is not null;
        if (line.Path.StartsWith("/v3", StringComparison.Ordinal) && !called)
            return GatewayPath;
        return line.Error is { } error && IsJsonText(error.Message) ? GatewayBody : null;
    }

    private string? NotHere(RecordedExchange line, bool recordedWithAuth)
    {
        if (authEnforced)
            return null;

        // The recorded auth revision includes the increment from disabling authentication.
        if (_authWasRecordedOn && line.Path == "/v3/auth/status")
            return Auth;
        if (!recordedWithAuth)
            return null;

        bool refused = line.Error is { } error && AuthRefusals.Contains(error.Message);
        return refused || AuthPaths.Contains(line.Path) ? Auth : null;
    }

    private bool AuthAfter(RecordedExchange line) => line switch
    {
        { Path: "/v3/auth/enable", Status: 200 } => true,
        { Path: "/v3/auth/disable", Status: 200 } => false,
        _ => _authRecordedOn,
    };

    private static bool IsJsonText(string message) =>
        message.StartsWith("proto:", StringComparison.Ordinal)
        || message.StartsWith("invalid character", StringComparison.Ordinal)
        || message == "unexpected EOF";
}
