using Authpb;
using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;
using Kv.Server.Consensus;
using Kv.Server.Tokens;
using Kv.Store;

namespace Kv.Server.Membership;

/// <summary>Proposes what must be in force before a member admits its first client. The operator asks for that with
/// variables. It cannot make these changes itself, because a client could be faster.</summary>
internal sealed class OpeningEntries(
    StoreParts store, RequestProposer log, PasswordLane passwords, Func<string, string?> variables)
{
    private const string AuthVariable = "KV_INITIAL_AUTH";
    private const string UserVariable = "KV_INITIAL_USER";
    private const string PasswordVariable = "KV_INITIAL_PASSWORD";
    private const string RootPasswordVariable = "KV_INITIAL_ROOT_PASSWORD";
    private const string SealVariable = "KV_START_SEALED";

    /// <summary>Gives a user the root role, and turns authentication on. Call it before the member is published. Only
    /// a sole member that was never published does this, so a restart does not undo what was changed since.</summary>
    /// <exception cref="BootstrapException">A password is missing or too long.</exception>
    public async Task EnableAuthAsync(CancellationToken token)
    {
        if (variables(AuthVariable) != "true" || store.Members.Members is not [{ ClientUrls.Count: 0 }])
            return;

        // This entry changes nothing, but all entries of an interrupted start are applied before it.
        await log.ProposeAsync(new InternalRaftRequest { Alarm = new AlarmRequest() });
        if (store.Auth.IsEnabled || store.Members.Members is not [{ ClientUrls.Count: 0 }])
            return;

        // A user without a password can never get one, so the operator's user is added again.
        string user = Read(UserVariable);
        string hash = await HashAsync(PasswordVariable, token);
        if (store.Auth.TryGetUser(user, out _))
            await log.ProposeAsync(new InternalRaftRequest { AuthUserDelete = new() { Name = user } });
        await AddAsync(user, hash);
        if (!store.Auth.TryGetUser(AuthStore.Root, out _))
            await AddAsync(AuthStore.Root, await HashAsync(RootPasswordVariable, token));
        foreach (string name in new[] { user, AuthStore.Root })
            await log.ProposeAsync(new() { AuthUserGrantRole = new() { User = name, Role = AuthStore.Root } });
        await log.ProposeAsync(new InternalRaftRequest { AuthEnable = new AuthEnableRequest() });

        Task AddAsync(string name, string hashed) => log.ProposeAsync(new InternalRaftRequest
        {
            AuthUserAdd = new() { Name = name, HashedPassword = hashed, Options = new UserAddOptions() },
        });
    }

    /// <summary>Seals a cluster that a standby has replaced. Call it after the member is published, because it has
    /// applied the log by then.</summary>
    /// <exception cref="BootstrapException">The variable is not the ID of a seal.</exception>
    public async Task SealAsync()
    {
        if (variables(SealVariable) is not { Length: > 0 } id)
            return;
        if (!Seals.IsId(id))
            throw new BootstrapException($"{SealVariable} must be eight hexadecimal digits, not '{id}'");
        if (store.Alarms.WriteRefusal != KvError.None && store.Alarms.Seal != id)
            return;
        AlarmRequest seal = Seals.Request(id, isSealed: true);
        await log.ProposeAsync(new InternalRaftRequest { Alarm = seal });
        await log.ProposeAsync(new InternalRaftRequest { Alarm = new AlarmRequest(seal) { MemberID = 0 } });
    }

    private async Task<string> HashAsync(string variable, CancellationToken token)
    {
        try
        {
            return await passwords.HashAsync(Read(variable), offered: "", token);
        }
        catch (RpcException refusal)
        {
            throw new BootstrapException($"{variable} cannot be used: {refusal.Status.Detail}");
        }
    }

    private string Read(string variable) => variables(variable)?.TrimEnd('\r', '\n') is { Length: > 0 } value
        ? value
        : throw new BootstrapException(
            $"authentication cannot be turned on, because {variable} is empty. Check the Secret that it comes from");
}
