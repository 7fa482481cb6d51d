using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Operator.Clusters.Model;
using Kvoperator;

namespace Kv.Operator.Tests.Fleet;

/// <summary>The calls of a member that the operator makes while it forms and watches a cluster.</summary>
internal static class FleetServices
{
    public sealed class State(FleetMembers fleet) : MemberState.MemberStateBase
    {
        public override async Task<MemberDescription> Describe(DescribeRequest request, ServerCallContext context)
        {
            FleetStore store = await fleet.AskAsync(context);
            Member member = store.Start(context.Host.Split(':')[0]);
            var status = new StatusResponse
            {
                Header = new() { ClusterId = store.Id, MemberId = member.ID, RaftTerm = 2, Revision = 1 },
                Leader = store.Members[0].ID,
                IsLearner = member.IsLearner,
                RaftIndex = 10,
                RaftAppliedIndex = 10,
                RaftTerm = 2,
                DbSize = 20480,
                DbSizeInUse = 20480,
                Version = "3.7.1",
                StorageVersion = "3.7.0",
            };
            return new MemberDescription
            {
                Status = status,
                Release = Releases.Current,
                ClusterVersion = "3.7.0",
                LastEntry = new() { Term = 2, Index = 10 },
                QuotasFingerprint = "none",
                IsPreferred = false,
                Seal = Seals.None,
                Clients = new(),
            };
        }
    }

    public sealed class LoginChecks(FleetMembers fleet) : Maintenance.MaintenanceBase
    {
        public override async Task<StatusResponse> Status(StatusRequest request, ServerCallContext context)
        {
            FleetStore store = await fleet.AskAsync(context);
            bool hasToken = context.RequestHeaders.Get("token") is not null;
            string answer = !store.IsAuthEnabled ? LoginCheck.Off : hasToken ? LoginCheck.Valid : LoginCheck.Due;
            await context.WriteResponseHeadersAsync(new() { { LoginCheck.Header, answer } });
            return new StatusResponse();
        }
    }

    public sealed class Usage : StoreUsage.StoreUsageBase
    {
        public override Task<PrefixesResponse> Prefixes(PrefixesRequest request, ServerCallContext context) =>
            Task.FromResult(new PrefixesResponse
            {
                Prefixes = { Enumerable.Range(0, 200).Select(row => new PrefixRow { Prefix = $"/apps/{row}/" }) },
            });
    }

    public sealed class Membership(FleetMembers fleet) : Cluster.ClusterBase
    {
        public override async Task<MemberListResponse> MemberList(
            MemberListRequest request, ServerCallContext context) =>
            new() { Members = { (await fleet.AskAsync(context)).Members } };

        public override async Task<MemberAddResponse> MemberAdd(MemberAddRequest request, ServerCallContext context)
        {
            (await fleet.AskAsync(context)).AddLearner(request.PeerURLs[0]);
            return new();
        }

        public override async Task<MemberPromoteResponse> MemberPromote(
            MemberPromoteRequest request, ServerCallContext context)
        {
            (await fleet.AskAsync(context)).Promote(request.ID);
            return new();
        }
    }

    public sealed class Users(FleetMembers fleet) : Auth.AuthBase
    {
        public override async Task<AuthStatusResponse> AuthStatus(AuthStatusRequest request, ServerCallContext context)
        {
            FleetStore store = await fleet.AskAsync(context);
            return new() { Enabled = store.IsAuthEnabled, AuthRevision = store.AuthRevision };
        }

        public override async Task<AuthEnableResponse> AuthEnable(AuthEnableRequest request, ServerCallContext context)
        {
            (await fleet.AskAsync(context)).IsAuthEnabled = true;
            return new();
        }

        public override Task<AuthenticateResponse> Authenticate(
            AuthenticateRequest request, ServerCallContext context) =>
            Task.FromResult(new AuthenticateResponse { Token = "token.10" });

        public override async Task<AuthUserListResponse> UserList(
            AuthUserListRequest request, ServerCallContext context)
        {
            FleetStore store = await fleet.AskAsync(context);
            store.HasListedUsers = true;
            return new() { Users = { store.Users.Keys } };
        }

        public override async Task<AuthRoleListResponse> RoleList(
            AuthRoleListRequest request, ServerCallContext context) =>
            new() { Roles = { (await fleet.AskAsync(context)).Roles.Keys } };

        public override async Task<AuthUserGetResponse> UserGet(
            AuthUserGetRequest request, ServerCallContext context) =>
            new() { Roles = { (await fleet.AskAsync(context)).Users[request.Name] } };

        public override async Task<AuthRoleGetResponse> RoleGet(
            AuthRoleGetRequest request, ServerCallContext context) =>
            new() { Perm = { (await fleet.AskAsync(context)).Roles[request.Role] } };

        public override Task<AuthUserAddResponse> UserAdd(AuthUserAddRequest request, ServerCallContext context) =>
            ChangeAsync<AuthUserAddResponse>(context, store => store.Users[request.Name] = []);

        public override Task<AuthUserDeleteResponse> UserDelete(
            AuthUserDeleteRequest request, ServerCallContext context) =>
            ChangeAsync<AuthUserDeleteResponse>(context, store => store.Users.TryRemove(request.Name, out _));

        public override Task<AuthRoleAddResponse> RoleAdd(AuthRoleAddRequest request, ServerCallContext context) =>
            ChangeAsync<AuthRoleAddResponse>(context, store => store.Roles[request.Name] = []);

        public override Task<AuthUserGrantRoleResponse> UserGrantRole(
            AuthUserGrantRoleRequest request, ServerCallContext context) => ChangeAsync<AuthUserGrantRoleResponse>(
                context, store => store.Users[request.User] = [.. store.Users[request.User], request.Role]);

        public override Task<AuthRoleGrantPermissionResponse> RoleGrantPermission(
            AuthRoleGrantPermissionRequest request, ServerCallContext context) =>
            ChangeAsync<AuthRoleGrantPermissionResponse>(
                context, store => store.Roles[request.Name] = [.. store.Roles[request.Name], request.Perm]);

        private async Task<TResponse> ChangeAsync<TResponse>(ServerCallContext context, Action<FleetStore> change)
            where TResponse : new()
        {
            FleetStore store = await fleet.AskAsync(context);
            change(store);
            store.NoteAuthChange();
            return new TResponse();
        }
    }
}
